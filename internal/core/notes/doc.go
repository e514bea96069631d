// Package notes keeps the engine's own replicated state: the time of commands, the term of the leader,
// and the metadata of the members. It changes only by notes, which are entries of the list. Like the
// parts of a large command (package internal/core/large), they are marked, and begin with their kind.
//
// # Invariants
//
//  1. The State after some entries depends on these entries alone, so it is the same on all replicas.
//  2. Its time and its term never decrease.
//  3. A fenced command is applied if and only if its term is that of the State before it.
//  4. An image begins with the State, unless that is the zero one. It may be the State after some further
//     entries, none of which is a command that was applied. Reading them again leads to the same State.
//  5. A list has notes only after control.EnableNotes.
package notes
