// Package wal implements a segmented write-ahead log. A record has a type and a
// payload, which the package does not interpret. Records are committed in batches
// and replayed in the same order.
//
// # Usage
//
//	log, report, err := wal.Open(options, from, replay) // replays the existing records
//	batch.Add(typ, payload)                             // any number of times
//	end, err := log.Commit(&batch)                      // one fdatasync
//	batch.Reset()
//	...
//	log.DropBefore(position)                            // records before it are not needed any more
//	log.Close()
//
// When Commit returns nil, the batch is durable. After a crash, a batch is recovered
// completely or not at all. For group commit, the caller builds a batch in one goroutine while
// another one commits the previous batch.
//
// The package starts no goroutines. Prepare and DropBefore do the slow file operations: they
// create, rename and remove files. Call them from a separate goroutine to
// keep this work out of Commit.
//
// The first error of a file operation is permanent (safety rule 9): every later call
// returns it, and no sync is retried. Acknowledged batches are on disk. Fix the cause, then
// open the log in a new process.
//
// # Implementation
//
// docs/internals/wal.md specifies the format, the assumptions about the disk, and what
// Open does in each case.
//
//   - format.go and header.go: encoding of frames and segment headers;
//   - batch.go and log.go: encoding and committing batches;
//   - segment.go, upkeep.go and folder.go: life cycle of segment files;
//   - reader.go and batches.go: decoding frames and batches;
//   - recovery.go, damage.go and tail.go: the three steps of Open: replay, distinguish a torn
//     tail from damage, prepare the end of the log for new batches;
//   - end.go: the record of where the acknowledged batches end;
//   - salvage.go and resume.go: continuing a damaged log; unreadable.go: blocks that the disk cannot read;
//   - journal.go, link.go and journalreplay.go: one fdatasync for many logs; journalkept.go: a journal with such blocks;
//   - inspect.go: read-only iteration for tools.
package wal
