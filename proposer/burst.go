package proposer

import (
	"time"

	"paxos/internal/core/control"
	"paxos/protocol"
)

// Usually each list server sends its vote to all others, so that all learn a decision at the same time. In
// a burst, the leader's own callers write one value after the other. The mark in the next Accept then
// informs the followers soon enough, and the leader asks that only it gets the votes.
//
// To a follower, a vote that is not sent is a lost one, so safety does not depend on this file.
//
// Invariant: while it leads, the leader sends all followers a mark for each decided instance of a burst. It does so
// within burstPause of the decision, and at once if a follower has sent a request, or if it hands over.

const (
	// burstPause is the time from a decision to the next proposal that ends a burst.
	burstPause = time.Millisecond
	// burstLatency limits the mean time for a decision in a burst. With distance or slow disks, the
	// votes cost little in comparison, and the way through the leader would delay the followers.
	burstLatency = 2 * time.Millisecond
	// burstValues is the number of values in a row that begin a burst. Its end costs a
	// Heartbeat and delays the followers, so random arrivals should rarely begin one.
	burstValues = 16
)

// burst is what a leader knows of its latest proposals.
type burst struct {
	values   int               // proposed in a row, each soon after the decision of the last; at most burstValues
	unmarked protocol.Instance // only the leader gets its votes, and has sent no mark for it yet; 0: none
}

// countBurst is called before a value is proposed.
func (l *leadership) countBurst(now protocol.Time) {
	if l.first == l.next && now.Sub(l.settledAt) < burstPause && l.latency.accept < burstLatency {
		l.burst.values = min(l.burst.values+1, burstValues)
	} else {
		l.burst.values = 0
	}
}

// interruptBurst ends a burst if m shows that a caller of another server waits for a decision.
func (p *Proposer) interruptBurst(from protocol.Peer, m protocol.Message) {
	switch m.(type) {
	case *protocol.Submit, *protocol.Open, *protocol.Read, *protocol.Reconfigure, *protocol.Retain:
		if from != p.cfg.Self.Peer {
			p.lead.burst.values = 0
		}
	}
}

// broadcastAccept sends the first Accept of an instance to all list servers.
func (l *leadership) broadcastAccept(i protocol.Instance, out *protocol.Output) {
	l.markSent()
	if l.burst.values == burstValues {
		l.burst.unmarked = i // all earlier instances are settled, so this Accept has their mark
		out.Send(protocol.GroupAcceptors, control.VoteToLeader{Leader: l.cfg.Self.Peer}.Encode())
	}
	out.Send(protocol.GroupAcceptors, l.accept(i))
}

// markSent records that all followers get the current mark.
func (l *leadership) markSent() {
	if l.burst.unmarked < l.first {
		l.burst.unmarked = 0
	}
}

// markDue returns when a Heartbeat must report a decision, unless an Accept does so before.
func (l *leadership) markDue() (at protocol.Time, due bool) {
	switch {
	case l.burst.unmarked == 0 || l.burst.unmarked >= l.first:
		return 0, false
	case l.burst.values < burstValues:
		return l.settledAt, true
	}
	return l.settledAt.Add(burstPause), true
}
