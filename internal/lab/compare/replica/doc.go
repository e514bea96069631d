// Package replica is the child's side of the comparison: a process that runs
// one replica of a system, or a client of it, and generates load on request.
//
// [Main] runs a [Driver], implemented below package peer, and answers its parent over a Unix
// socket in the child's directory. The parent uses a [Remote]. The child exits on SIGTERM.
package replica
