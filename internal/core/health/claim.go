package health

import (
	"cmp"
	"time"

	"paxos/protocol"
)

// claim is the state of a server that wants to lead because of its Priority. It claims the leadership
// after it has followed one leader for a while. If another server then wins the election, or if it loses the
// leadership soon, it waits twice as long before the next claim, so that a server that cannot lead for long,
// for example because its disk is slow, rarely interrupts the others.
type claim struct {
	leader protocol.Ballot // the leader that it follows, or its own ballot while it leads
	since  protocol.Time   // when that began, or when it last was not ready to lead
	wait   time.Duration   // how long to follow a leader before the next claim; 0: the shortest time
	sent   protocol.Time   // time of the last claim; 0: none, or its result is known
	asked  protocol.Ballot // the leader that got the last claim
	ready  bool            // it has a Priority, and could lead
}

const (
	claimAfter  = 20 // the shortest wait, in election timeouts
	claimTakes  = 5  // a change of the leader this soon after a claim is its result; also in election timeouts
	claimLasts  = 10 // a leadership of this many waits was worth the interruption
	claimSlower = 64 // the longest wait, as a multiple of the shortest one
)

// usualElectionMax is the default of package proposer.
const usualElectionMax = 800 * time.Millisecond

// Claims reports whether the time has come to ask the leader to hand over. Only the leader
// knows its own priority, so it decides.
func (m *Member) Claims(now protocol.Time, leader protocol.Ballot) bool {
	c, self := &m.claim, m.ID
	timeout := cmp.Or(m.ElectionMax, usualElectionMax)
	shortest := claimAfter * timeout
	c.wait = max(c.wait, shortest)
	c.ready = m.Priority > 0 && m.Eager(now)
	if leader != c.leader {
		led := c.leader.Proposer == self
		beaten := !leader.IsZero() && c.sent != 0 && now.Sub(c.sent) < claimTakes*timeout
		switch {
		case leader.Proposer == self: // it has won an election
		case led && now.Sub(c.since) >= claimLasts*c.wait:
			c.wait = shortest
		case led || beaten:
			c.wait = min(2*c.wait, claimSlower*shortest)
		}
		if !leader.IsZero() {
			c.sent = 0
		}
		c.leader = leader
		c.since = now
	}
	switch {
	case leader.Proposer == self:
	case leader.IsZero() || !c.ready:
		c.since = now
	case now.Sub(c.since) >= c.wait:
		c.since = now
		c.sent = now
		c.asked = leader
		return true
	}
	return false
}

// MayClaim reports whether the present leader has yet to get this server's claim.
func (m *Member) MayClaim() bool { return m.claim.ready && m.claim.asked != m.claim.leader }
