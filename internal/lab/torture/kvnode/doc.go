// Command kvnode is the engine program on which the nemesis operator of `paxos torture` works.
//
// It is a key-value store, as docs/internals/torture.md describes it, that uses the features of package engine
// together. Beside its keys, the machine keeps a ledger with a checksum of each command, which the operator
// compares between nodes and backups. The machine panics if the engine breaks a promise about indexes,
// time or terms. The routes for members and the leader are those of a list server, so `paxos member` works.
//
// With --earlier, the operator mixes it with the kvnode of the last release. So the two must agree on the flags,
// the commands and the snapshots.
//
// main.go has the flags and the start, machine.go the state machines, handler.go the HTTP
// interface, listener.go shares one port between that interface and the engine, and tls.go has the certificate.
package main
