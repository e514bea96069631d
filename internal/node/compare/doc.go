// Package compare finds out, while a cluster runs, whether its replicas are in the same state.
//
// Every command that completes a chunk of the list is a mark: each replica reports a checksum for that
// position ([protocol.Checksum]), and compares those of the others with its own. [Chunks] computes the
// checksums of the list, and the caller's state machine may have one of its own. [Replicas] compares.
//
// A short or idle list reaches no mark, and a member that was away has missed some. So a replica also
// asks for other points ([protocol.Compare]): [Schedule] chooses them, and [Read] computes their checksums.
//
// [Comparer] joins these parts, and exchanges the messages. A checksum changes
// no state, so lost ones do no harm: the next position is compared again.
package compare
