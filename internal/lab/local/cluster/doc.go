// Package cluster runs the roles of a cluster as real processes on this host, for the
// demo, the benchmark and tests. Each role is a child process of the same binary with its
// own data directory. The roles communicate over IP multicast on the loopback interface.
//
//   - cluster.go: a cluster: its directory, its config file, its processes;
//   - groups.go: multicast groups that no other cluster on this host uses, and how to join them;
//   - logs.go: which proposer leads, and the statistics that a role logs when it stops.
//
// The directory of a cluster:
//
//	cluster.conf      the config file
//	data/ROLE-ID/     a role's store
//	logs/ROLE-ID.log  stderr in JSON, of all starts of that role
//	ROLE-ID.out       stdout of that role's last start: a learner's values
//
// By default the cluster starts the running binary, so a program that uses
// this package must implement the roles itself or set Options.Binary.
package cluster
