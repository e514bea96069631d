// Package list implements the replicated list. Its [State] is a state machine that
// applies one decided value after another and reaches the same state, byte for byte, on
// every replica.
//
// # The apply rule
//
// A command is applied, that is, its payload is appended to the list, if its seq is
// exactly the last applied seq of its session plus one. Every other command is skipped.
// Since a session's commands have the seqs 1, 2, 3, ..., this rule alone ensures that
// each client's commands are applied exactly once and in order, whatever networks and
// leaders repeat, reorder or lose. docs/internals/protocol.md gives the argument.
//
// # Files
//
//	state.go    State and Apply: start reading here
//	session.go  the sessions, by id and by nonce, and their order of eviction
//	members.go  the members of the cluster, and their changes
//	front.go    trims, and the policy that causes them
//	erase.go    the placeholders for trimmed values in a backup
//	results.go  the list indexes of a session's last commands
//	entries.go  the list itself: closed chunks, and the tail that still grows
//	view.go     reading the list, older chunks included, in constant memory
//	values.go   reading it as values, of which large ones take several entries (fragments.go)
//	cache.go    decoded chunks, for readers that cannot read sections
//	chunk.go    the encoded form of a chunk
//	head.go     the encoded form of everything else
//	tail.go     where the entries are in a damaged head
//
// # Memory
//
// A State holds the tail (less than ChunkEntries entries), the closed chunks that are not
// checkpointed yet, and at most MaxSessions sessions with their results (at most 8 KiB
// each). The caller keeps the rest of the list: it takes closed chunks with
// [State.TakeClosed], makes them durable, and reports that with [State.Checkpointed].
//
// A State must only be used by one goroutine. What it returns ([Chunk], [View]) is never
// modified, and other goroutines may read it while the State changes.
package list
