// Package wal implements a segmented write-ahead log. A record has a type and a
// payload, which the package does not interpret. Records are committed in batches
// and replayed in the same order.
//
// Most programs need only these names, which the example shows together:
//
//   - [Open] opens or creates a [Log] with [Options], and passes its records to a [Replay];
//   - [Batch.Add] collects records, and [Log.Commit] makes them durable;
//   - [Log.DropBefore] frees the space before a [Position], which the caller must store for the next Open;
//   - [Log.Close] closes the log.
//
// # Usage
//
// When Commit returns nil, the batch is durable. After a crash, a batch is recovered
// completely or not at all. For group commit, the caller builds a batch in one goroutine while
// another one commits the previous batch. [Batch.Reset] makes a committed batch usable again.
//
// The package starts no goroutines. Prepare and DropBefore do the slow file operations: they
// create, rename and remove files. Call them from a separate goroutine to
// keep this work out of Commit. Call [Log.SyncEnd] there too, so that the loss of the last
// batches is detected even after a power failure, and so that a deleted segment ends the log.
//
// The first error of a file operation is permanent (safety rule 9): every later call that
// would change a file returns it, and no sync is retried. Acknowledged batches are on disk.
// Fix the cause, then open the log in a new process.
//
// docs/internals/wal.md specifies the format, the assumptions about the disk, and what Open does in each case.
//
// Package [paxos/protocol] lists the safety rules that these comments cite by number.
package wal
