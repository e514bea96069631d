// Package process runs copies of a program as child processes: for the clusters
// that demo, benchmark and tests start on this host, and for `paxos start-servers`.
//
//   - process.go: one process: start, kill -9, pause, stop, and the end of its log;
//   - set.go: all children of one parent, watched and stopped together;
//   - memory.go: the limit on the memory of a process;
//   - usage.go: CPU time and memory, from /proc;
//   - child_*.go, namespaces_other.go: what differs between operating systems.
//
// Every cluster is a [Set]. Packages internal/lab/local/cluster and internal/lab/local/servers provide
// the [Spec] of a multicast role and of a list server, and find the leader.
package process
