// Package disklock has locks whose holders may wait for a disk. They work like those of package sync, but a goroutine
// that waits for one does not stop the clock of testing/synctest, in which tests make disks hang.
package disklock
