// Package replica is the child's side of the comparison: a process that runs
// one replica of a system, or a client of it, and generates load on request.
//
// [Main] runs a [Driver], implemented in the folder peer, and answers its parent over a Unix
// socket in the child's directory. The parent uses a [Remote]. The child exits on SIGTERM.
//
// # The programs
//
// Those in the folder peer run the replicas of each system and generate its load.
//
//   - hashicorp: hashicorp/raft, with raft-wal or raft-boltdb as its log;
//   - dragonboat: lni/dragonboat, with its default log or with tan;
//   - etcdserver: an embedded etcd server; etcdclient: its gRPC client; etcdput: the load of both;
//   - nats: a NATS server with JetStream, and its client. It is a module of its own,
//     so that checking this module does not compile it;
//   - paxosengine: this project's engine as a library;
//   - paxosproposer: the proposer of the multicast roles;
//   - paxosclient: the UDP client of the multicast roles, and the Go client and plain HTTP for the list servers;
//   - bare: replication without a protocol, as a bound for all others.
//
// If a system is a library, the load is generated in the leader's process, which costs
// least. The same applies to the multicast roles, with the ordinary client core, and to
// etcd, with its client for embedding. If a system is a server, a separate process generates
// the load through the system's client; the roles and etcd are also measured in this way.
//
// A system's settings are those that its documentation recommends for such
// a load. Where they differ from its defaults, a comment gives the reason.
// Every system syncs its log before it acknowledges. The programs are
// separate, so that no system's memory contains the code of another one.
package replica
