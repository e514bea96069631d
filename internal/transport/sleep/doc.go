// Package sleep decides when a node with nothing to do sleeps. The clock of a sleeping node stands
// still, so none of its timers expires, and when it wakes, it heard its leader a moment ago.
//
// The node that leads decides when its cluster falls asleep, and signals it to the other members. A
// node wakes
//
//   - when a message arrives, or the connection from another member closes;
//   - when it sends a message. It first signals that to the other members, so that all are awake;
//   - when a turn of its event loop leaves work pending;
//   - when a follower that is busy answers the leader's signal with its own;
//   - when the host of another member falls silent, or returns (package internal/transport/shared).
//
// Signals may be lost. A follower that stays awake alone misses its leader, and its pre-vote wakes the
// others. They refuse it, because by their clocks the leader is alive. A learner or a witness sends no
// pre-vote; it asks the others for the members (package engine), and the read for the answer wakes them. Only
// liveness depends on any of this, because no safety rule depends on clocks.
//
// Package internal/transport/shared and the simulator run the same code.
package sleep
