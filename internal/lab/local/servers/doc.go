// Package servers runs the list servers of a cluster as real processes
// on this host, for `paxos start-servers` and tests. Each server is a
// child process of the same binary with its own data directory, unless a test sets Options.Simulation.
//
//   - cluster.go: a cluster: its directory, its cluster file, and the start
//     of its servers, also of those that join and are not in the file;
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
