// Package backup reads and writes backups of a list. A backup has the list of one moment, its
// sessions and its members. In the backup of a program with a state machine, an image of the
// state replaces the front of the list.
//
// A backup has no promise, vote, round, binding or store id, and the format has no fields for
// them. So the stores restored from it, however many, must be added by a decided change
// before they vote (rules 10 and 13).
//
// A list server returns a backup for GET /v1/backup, and `paxos backup` writes the same
// bytes to a file. [Write] makes them from a [Source]. [NewReader] reads them and trusts
// nothing (rule 11): every part is checked before it is returned, and only [Reader.End]
// confirms that the file is complete.
//
// format.go specifies the format.
package backup
