// Package servers runs the list servers of a cluster as real processes
// on this host, for `paxos start-servers` and tests. Each server is a
// child process of the same binary with its own data directory.
//
//   - cluster.go: a cluster: its directory, its cluster file, its servers;
//   - control.go: start, kill -9, pause, resume, stop and restart one
//     server, or let a server join that is not in the cluster file;
//   - keep.go: what start-servers does while the servers run;
//   - ask.go: requests over HTTP: which server leads, which are ready;
//   - network.go: a network of namespaces with partitions, packet loss and multicast.
//
// The directory of a cluster:
//
//	servers         the cluster file, unless Options.File names another
//	cluster-name    the cluster's name, chosen at the first start
//	server-N/       the store of server N
//	server-N.log    stderr of all starts of server N
//
// By default the cluster starts the running binary, so a program that uses
// this package must implement the server itself or set Options.Binary.
package servers
