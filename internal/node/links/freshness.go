package links

import (
	"slices"
	"time"

	"paxos/protocol"
)

// freshness determines how old a list server's list may be.
//
// Invariant: the list has every instance that was decided before the time at. The arrival of a heartbeat does
// not show that: it may have waited in a queue, and its sender may have been deposed. So the leader takes the
// time from a round that a majority has confirmed, and passes it on with Link.Fresh.
type freshness struct {
	at      protocol.Time // 0: never
	pending []freshMark   // not applied yet, oldest first
	quorum  time.Duration // in the last report of a leader
}

// freshMark states that no instance above through was decided before the time at.
type freshMark struct {
	through protocol.Instance
	at      protocol.Time
}

// maxFreshMarks bounds the marks of a server that is far behind (rule 8).
const maxFreshMarks = 64

func (f *freshness) add(through protocol.Instance, at protocol.Time) {
	kept := f.pending[:min(len(f.pending), maxFreshMarks-1)]
	f.pending = append(kept, freshMark{through: through, at: at})
}

// Refresh advances FreshAt at the end of a turn.
func (m *Monitor) Refresh() {
	f := &m.freshness
	for len(f.pending) > 0 && f.pending[0].through <= m.server.List.Applied() {
		f.at = max(f.at, f.pending[0].at)
		f.pending = slices.Delete(f.pending, 0, 1)
	}
	if at, confirmed := m.server.Proposer.Confirmed(); confirmed {
		for _, l := range m.All() {
			l.Fresh(at)
		}
		f.at = max(f.at, at)
	}
}

// FreshAt returns a time before which nothing was decided that this process lacks, or 0 if it knows none.
func (m *Monitor) FreshAt() protocol.Time { return m.freshness.at }

// LeaderRoundTrip returns the leader's round trip to a majority, or 0 if it is unknown.
func (m *Monitor) LeaderRoundTrip(now protocol.Time) time.Duration {
	if m.server.Leading() {
		return m.quorumRoundTrip(now)
	}
	return m.freshness.quorum
}
