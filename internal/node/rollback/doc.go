// Package rollback detects an older copy of a voter's store, such as that of a virtual machine that was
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
package rollback
