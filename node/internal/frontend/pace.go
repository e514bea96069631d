package frontend

import (
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// eagerFor is how long appends have no grace after a change of the leader, unless one advances.
const eagerFor = time.Second

// pace distinguishes session appends that are lost from those that wait for a slow connection.
type pace struct {
	sent       uint64        // the last number of an append
	advanced   uint64        // the highest number of an append of which a command was applied
	advancedAt protocol.Time // when a command of any append was last applied
	grace      rtt.Grace
	eagerUntil protocol.Time // no grace until then: the leader is new, and drops appends while it catches up
}

// late reports whether an append must be sent again, with that many bytes of
// appends in flight. It is not late while those that were sent before it advance.
func (p *pace) late(now protocol.Time, g *sessionAppend, bytes int) bool {
	since := g.since
	if now < p.eagerUntil {
		return now.Sub(since) >= repeatAfter
	}
	if g.number > p.advanced {
		since = max(since, p.advancedAt)
	}
	return now.Sub(since) >= max(repeatAfter, p.grace.For(bytes))
}

// advance records that the session of an append has advanced to the command through.
func (p *pace) advance(now protocol.Time, g *sessionAppend, through protocol.Seq) {
	g.since = now
	if through >= g.run.First {
		p.advanced, p.advancedAt, p.eagerUntil = max(p.advanced, g.number), now, 0
		if !g.repeated {
			p.grace.Reset()
		}
	}
}
