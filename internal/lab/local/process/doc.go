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
//
// [ChoosePorts] chooses ports on this host for the clusters that tests, demo and benchmark start.
//
// A port that is free now may be in use when the server binds it: by another
// cluster that starts at the same time, or as the local port of a connection.
// Therefore no other process chooses the same port until this one ends, and
// all ports are below the range that the system assigns automatically.
//
// counters.go keeps the coverage counters of a process that is killed.
//
// A program that was built with -cover writes its counters when it exits, which most processes of a torture
// run never do. With the build tag soak, it also writes them to GOCOVERDIR four
// times a second. That needs -covermode atomic.
package process
