package machine

import (
	"paxos/internal/core/health"
	"paxos/protocol"
)

// caughtUp reports whether this process has recently had all that a leader reported as decided.
func (m *Machine) caughtUp(now protocol.Time) bool { return health.Recent(now, m.policy.caughtUpAt) }

// FreshAt returns a time before which nothing was decided that this process lacks, or 0 if it knows none.
// Without link reports from the leader, it is the arrival of the last heartbeat that announced nothing new.
func (m *Machine) FreshAt() protocol.Time {
	if m.Links == nil {
		return m.policy.caughtUpAt
	}
	return m.Links.FreshAt()
}

// Dependable reports whether a change of the members may count on this process. It must vote, have all its votes, and
// must not forget the founding id in a restart: a majority without that id can choose another one.
func (m *Machine) Dependable() bool {
	founding := m.Founding
	return !m.Recovering() && !m.failsToVote() && founding.Stored().Vote.Decided() == founding.ID()
}

// failsToVote reports whether this process answers, but lacks the space for its part, or hangs.
func (m *Machine) failsToVote() bool { return m.Space.Abstains() || m.policy.member.Hangs() }
