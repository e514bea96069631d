// Package large puts commands into the list that are longer than an entry.
//
// The data of a command is stored first, in parts that are entries of their own. Then follows the
// last part, which has the indexes of the others and a checksum. It stands for the command: a reader of the list
// skips data, and at a last part reads it back ([Join]). So the result depends on the list alone, and
// nothing is lost if a process ends or the leader changes in between.
//
// # Void commands
//
// A last part is void, on all replicas, if the entries since its first data cost more than [Reach].
// So data is needed for a limited time only, even if its client has died. [Padding] ends that time early.
//
// # Snapshots
//
// A snapshot of the reader's state may replace the beginning of the list only once no command is
// incomplete there: it must replace no data that a later part completes. [Incomplete] keeps count.
//
// # Values of list servers
//
// A large value is stored in the same way, with two differences. Its data is in [Fragments], which
// take no index among the values (list/values.go). And it ends with a [Reference], which is an ordinary
// command: in a client's session it is applied exactly once, however often the data was stored. A trim
// keeps the fragments of every retained reference (docs/internals/protocol.md, Trims).
package large
