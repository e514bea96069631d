package witness

import (
	"slices"
	"time"

	"paxos/protocol"
)

// OnlyCopyAfter is how long a leader must have been without another up-to-date server before it reports that.
const OnlyCopyAfter = 10 * time.Second

// Copies is what a voter with a list knows about the copies of the instances whose votes the witness has deleted.
type Copies struct {
	witnessTrim protocol.Instance // the last instance whose vote the witness has deleted; 0: there is no witness
	copiedAt    protocol.Time     // when another voter was last known to have the whole list
}

// HearLeader must be called for each heartbeat of another leader. A witness never leads, so that leader has the list.
func (c *Copies) HearLeader(now protocol.Time) { c.copiedAt = now }

// HearAck records the trim point in a voter's answer to the leader, or in a copy of it.
func (c *Copies) HearAck(now protocol.Time, self, from protocol.NodeID, ack *protocol.HeartbeatAck, voters []protocol.Member) {
	i := slices.IndexFunc(voters, func(x protocol.Member) bool { return x.ID == from })
	switch {
	case i < 0:
	case voters[i].Kind == protocol.KindWitness && protocol.HasMember(voters, self):
		c.witnessTrim = max(c.witnessTrim, ack.Trim)
	case from != self && ack.Trim >= c.witnessTrim:
		c.copiedAt = now
	}
}

// WantsCheckpoint reports whether the witness has deleted votes while this voter was away, and this voter has caught up. What
// it has applied since then is not durable here. If it restarted and the other voter's disk were lost, no process could lead.
func (c *Copies) WantsCheckpoint(applied, trimPoint protocol.Instance) bool {
	return applied >= c.witnessTrim && trimPoint < c.witnessTrim
}

// Overdue reports whether no other voter has been known to have the whole list for OnlyCopyAfter.
func (c *Copies) Overdue(now protocol.Time) bool { return now.Sub(c.copiedAt) >= OnlyCopyAfter }
