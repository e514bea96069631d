// Package diskread reads the files of a store, and is the one place that decides what a failed read means.
//
// The system reports a bad sector and a volume that has dropped out with the same error, EIO. So such
// a read is tried again, and between the attempts other files of the folder are read from the device:
//
//   - If an attempt succeeds, nothing has happened.
//   - If the other files can be read each time, the error matches [ErrBadBlock]. Only that counts as damage.
//   - Otherwise the volume does not answer. That is a disk error, which shows nothing about the data.
//
// A bad block may still become readable again. Callers therefore keep it until a good copy has replaced
// it, and read it again while they wait for one. Writes are never tried again (rule 9).
package diskread
