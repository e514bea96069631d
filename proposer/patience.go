package proposer

import (
	"time"

	"paxos/protocol"
)

// The timeouts in Config suit disks and links that answer in milliseconds. Slower ones extend
// them, or no candidacy and no leadership would last long enough. Only liveness depends on it.
//
// Heartbeats need no sync, and arrive at the same intervals however long each
// one travels. So a follower's timeout is extended only by ExpectPauses.

// maxPatience limits the extended timeouts.
const maxPatience = 30 * time.Second

// extended returns the configured timeout, or the needed one if that is longer.
func extended(configured, needed time.Duration) time.Duration {
	return max(configured, min(needed, maxPatience))
}

// ExpectPauses sets for how long the other processes may be silent although they work. A follower
// then waits at least as long for its leader, and a leader for its acceptors. It does not delay a
// transfer of the leadership, or the reaction to Disconnected.
func (p *Proposer) ExpectPauses(longest time.Duration) { p.election.pause = longest }

// leaderGrace returns what a follower adds to its election timeout for the pauses of its leader.
func (p *Proposer) leaderGrace() time.Duration {
	if p.election.hungUp {
		return 0
	}
	return extended(p.cfg.ElectionMin, p.election.pause) - p.cfg.ElectionMin
}

// contest is a series of candidacies, of any proposers, without a lasting leader between them.
type contest struct {
	beganAt protocol.Time // 0: there was no candidacy
	wonAt   protocol.Time // when a leader was first known after the last candidacy; 0: not yet
}

// candidacy records a candidacy. It begins a new contest if the last one was won for longer than it
// took. Until then, a Prepare that has waited for a slow disk may still depose the winner.
func (c *contest) candidacy(now protocol.Time) {
	if c.beganAt == 0 || c.wonAt != 0 && now.Sub(c.wonAt) >= min(c.wonAt.Sub(c.beganAt), maxPatience) {
		c.beganAt = max(now, 1)
	}
	c.wonAt = 0
}

// won records that there is a leader.
func (c *contest) won(now protocol.Time) {
	if c.wonAt == 0 {
		c.wonAt = max(now, 1)
	}
}

// promiseTimeout returns how long a candidacy that begins now waits for each page of a promise.
// It grows with the length of the contest, so all candidates become patient together.
func (p *Proposer) promiseTimeout(now protocol.Time) time.Duration {
	return extended(p.cfg.ElectionMin, 3*now.Sub(p.election.contest.beganAt))
}

// latency is how long a majority takes to answer a leader. Both times begin
// as the duration of its phase 1, which includes links and disks.
type latency struct {
	heartbeat time.Duration // without a disk
	accept    time.Duration // with their disks; smoothed
}

// silenceTimeout returns how long an acceptor's last answer counts as recent. The first answer takes a round
// trip. Later, TCP's congestion control may hold the heartbeats back for a round trip, and the answers for another.
func (p *Proposer) silenceTimeout() time.Duration {
	return extended(p.cfg.ElectionMax, max(3*p.lead.latency.heartbeat, p.election.pause))
}

// stallTimeout returns how long a leader waits for progress. A vote may wait for
// the sync before its own, and for a checkpoint.
func (l *leadership) stallTimeout() time.Duration {
	return extended(l.cfg.stallTimeout, 4*l.latency.accept)
}
