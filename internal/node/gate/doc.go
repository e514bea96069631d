// Package gate decides which messages a process may believe (rule 10). It makes three checks, in this order:
//
//  1. This process's own store may be an older copy. A peer's Prepares, Promises and Heartbeats
//     that count on this store wait until [Own] has ruled that out.
//  2. The sender must have the store to which it is bound, and this process the founding of its peers (package founding).
//  3. A leader's bindings must agree with those of this process.
//
// The last two are needed because voters that have lost their stores can found a second cluster with the same name and
// members, whose instances have other values. The cores check the store of a vote or promise
// themselves. The gate is in front of them, and also covers decisions and checkpoints.
//
// # Older copies
//
// The gate detects an older copy of a voter's store, such as that of a virtual machine that was
// put back to a snapshot. The copy has the right identity, but has lost promises and votes (rule 10).
//
// Each voter reports how far its store has come ([Own]), and the other voters and the proposers
// remember that ([Sightings]).
//
// Invariant: after its start, a voter gives a peer no promise, counts no promise of that peer, and
// answers none of its heartbeats, until it has checked its store against that peer's sighting. Without a
// heartbeat, it casts no vote either. After a connection has ended, promises wait for another check.
// The sightings of the other voters in a quorum also travel through its candidate, but nothing waits for them.
//
// The voter is the judge, not the peer. A peer could take a delayed report for that of an older copy.
// But the genuine store includes every sighting, however late it arrives.
//
// A store that is behind a sighting never votes again. It cannot recover as from a damaged log
// (rule 14), because its bound for the lost promises is as old as the rest of it.
package gate
