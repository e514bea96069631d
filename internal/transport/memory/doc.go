// Package memory implements an in-process network for tests.
//
// NewNetwork creates a network, and Join adds a member, which is a transport. Faults (loss,
// duplicates, reordering) and partitions can be set at any time. Queues are bounded: as with a
// socket, datagrams that arrive at a full queue are lost.
//
// Each direction between two members has its own random source, seeded by the network's seed and
// the order in which the members joined. So the fate of the n-th datagram from one member to
// another depends only on the seed and the faults, not on other members. A test that runs in one
// goroutine and receives with Poll is deterministic. With several goroutines, only the
// interleaving of different senders varies.
//
// [CheckContract] tests what package transport promises of every transport.
package memory
