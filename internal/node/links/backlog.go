package links

import (
	"paxos/learner"
	"paxos/protocol"
)

// backlog determines whether this server is too far behind for new Accepts.
//
// When the learner overflows, the values of further Accepts would have to be sent again later. So the server does
// without them until it has applied what was decided by then. That leaves a new gap, usually a smaller one.
//
// But on a link with little to spare, Accepts leave almost nothing for the oldest missing decisions. A policy then trims
// these first, or the learner overflows again, and the gap stays the same. So after an overflow that has brought no gain,
// the server does without Accepts until the gap is small. It does not after the first one: with a long round
// trip, requests are hardly faster than the load, and the Accepts that the learner holds close the gap.
type backlog struct {
	dropped  uint64            // the values that the learner had dropped at the last call
	until    protocol.Instance // the highest instance that was known to be decided at the last drop; 0 once it is applied
	gap      protocol.Instance // left by the last overflow, or the smallest one since then if draining; 0: caught up
	draining bool              // the server does without Accepts until the gap is small
}

// noiseRequests is by how many requests the gap varies with bursts of new values and short pauses of the disk.
const noiseRequests = 4

// farBehind returns LinkReport.FarBehind.
func (b *backlog) farBehind(l *learner.Learner) bool {
	if dropped := l.Stats().Dropped; dropped != b.dropped {
		b.dropped = dropped
		b.until = l.Watermark()
	}
	applied := l.Next() - 1
	gap := l.Watermark() - applied
	noise := noiseRequests * l.PerRequest()
	switch {
	case applied < b.until:
		return true
	case gap <= l.PerRequest():
		*b = backlog{dropped: b.dropped}
	case b.until != 0:
		gained := gap+noise < b.gap
		b.draining = b.gap != 0 && !gained
		b.gap = gap
		b.until = 0
	case b.draining:
		b.gap = min(b.gap, gap)
		b.draining = gap <= b.gap+noise // otherwise the requests are slower than the load
	}
	return b.draining
}
