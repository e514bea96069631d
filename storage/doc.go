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
// A process that must not wait for the disk, such as package node, uses these lower-level calls:
//
//	batch.Add(record)                               // its loop, any number of times
//	err = store.Commit(&batch)                      // a disk goroutine: durable when nil
//	covers := store.Covered()                       // the loop, when it freezes its state
//	err = store.Checkpoint(storage.Checkpoint{...}) // a background goroutine
//
// The other names are for images of state machines, retention, repairs, backups and inspection.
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
// # Implementation
//
// docs/internals/storage.md describes the folder, the way to disk, the formats, and what Open does in each
// case. A Store orders the durable steps: Open in open.go and format.go, Commit in store.go, and Checkpoint in
// checkpoint.go. It leaves these subjects to types that do not know the Store, and that each state their lock:
//
//   - storeFiles (files.go): the paths and the identity, with which database.go checks and decodes values;
//   - logFront (front.go): the references and pins that keep old segments, and the limit for the log's size;
//   - imageSet (imageset.go): the images, the holds and the floor, which decide what may be deleted;
//   - promiseBound (bound.go): the bound for promises that damage may take (rule 14);
//   - votePositions (votes.go) and decidedPositions (decided.go): where values are in the log;
//   - knownPins (bindings.go): the pins that no record or checkpoint may contradict (rule 10);
//   - openSegments (opensegments.go): the segments that stay open for reads of sections;
//   - counters (counters.go): the statistics;
//   - firstError (failure.go): the error that has ended the store (rule 9).
//
// Of the other files, restore.go combines checkpoint and log into one state, and state.go encodes
// a checkpoint's state; cores.go and checkpointer.go hold the helpers above a store;
// inlog.go, references.go and logsize.go are about values that stay in the log; image.go writes images;
// sections.go reads parts of chunks; damage.go and head.go replace damaged parts,
// salvage.go and unread.go implement rule 14; learned.go restores the decisions after
// the checkpoint, and folder.go notices deleted files.
package storage
