package policy

import (
	"paxos/internal/core/health"
	"paxos/protocol"
)

// CaughtUp reports whether this process has recently had all that a leader reported as decided.
func (p *Policy) CaughtUp(now protocol.Time) bool { return health.Recent(now, p.caughtUpAt) }

// FreshAt returns a time before which nothing was decided that this process lacks, or 0 if it knows none.
// Without link reports from the leader, it is the arrival of the last heartbeat that announced nothing new.
func (p *Policy) FreshAt() protocol.Time {
	if p.process.Links == nil {
		return p.caughtUpAt
	}
	return p.process.Links.FreshAt()
}

// Dependable reports whether a change of the members may count on this process. It must vote, have all its votes, and
// must not forget the founding id in a restart: a majority without that id can choose another one.
func (p *Policy) Dependable() bool {
	founding := p.process.Founding
	return !p.process.Recovery.Active() && !p.FailsToVote() && founding.Stored().Vote.Decided() == founding.ID()
}

// FailsToVote reports whether this process answers, but lacks the space for its part, or hangs.
func (p *Policy) FailsToVote() bool { return p.process.Space.Abstains() || p.member.Hangs() }
