// Package storage stores the durable state of a process in a write-ahead log
// and a bbolt database.
//
// A process with one loop needs few of its names. The package's example and examples/minimal show them at work:
//
//   - [Open], with [Options] and an [Identity], returns a [Store] and what it has [Restored];
//   - [Restored.Acceptor], [Restored.Proposer] and [Restored.List] return the states of the cores;
//   - [Store.CommitOutput] makes the output of the cores durable, and returns the messages that may leave;
//   - a [Checkpointer] keeps the log bounded, and catches up from a peer;
//   - [Store.Chunk] reads the older entries of the list, and [Store.Close] ends the store.
//
// Send a message only after the commit of its records has returned nil, and let the acceptor forget votes only after
// the checkpoint that covers them has. Stop the process when the store has ended (rule 9).
//
// A process that must not wait for the disk, such as a server, uses these lower-level calls:
//
//	batch.Add(record)                                  // its loop, any number of times
//	err = store.Commit(&batch)                         // a disk goroutine: durable when nil
//	covers := store.Covered()                          // the loop, when it freezes its state
//	err = store.DB.Checkpoint(storage.Checkpoint{...}) // a background goroutine
//
// The store's [Database], [Reader] and [Notes] are for such processes: for images of state machines, retention and repairs.
// [Saved] and [Create] copy the list of a stopped store.
//
// Records (votes, promises, rounds, bindings, decisions) are appended to the log, many with one
// fdatasync. A checkpoint writes the resulting state and the list to the database. Open votes
// stay in the log, and the list may refer to values there. The checkpoint drops the segments that neither needs.
//
// # Safety rules
//
//   - Rule 1: Commit returns nil only when the batch is durable.
//   - Rule 2: a vote promises its ballot. A checkpoint keeps the highest promise and round, and
//     the votes above its instance, even if the caller leaves them out.
//   - Rule 7: a checkpoint is one transaction. The log before it is dropped only
//     after the transaction is durable.
//   - Rule 9: the first failed write or sync of the log or the database ends the store, and is never
//     retried. Later calls that use either return that error. A read that keeps failing ends the store, too.
//     With Options.OnDamage, a read that meets a damaged chunk, image or checkpoint
//     fails alone, with a [Damage], and the caller repairs the part.
//   - Rule 10: a store has an [Identity]. A folder is formatted only on request, and
//     never if it may hold stored data.
//   - Rule 11: all data read back is checked. Damage is an [ErrCorrupt] that names the file.
//   - Rule 14: a damaged log is opened only with Options.Salvage. The store of a voter then promises
//     a ballot above all that it may have lost, and is Restored.Recovering until Checkpoint.Recovered.
//     If blocks were only unreadable, a later start that can read them ends that, too.
//
// docs/internals/storage.md describes the folder, the way to disk, the formats, and what Open does in each case.
//
// Package [paxos/protocol] lists the safety rules that these comments cite by number.
package storage
