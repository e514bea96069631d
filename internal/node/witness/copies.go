package witness

import (
	"slices"
	"time"

	"paxos/internal/node/cores"
	"paxos/protocol"
)

// OnlyCopyAfter is how long a leader must have been without another up-to-date server before it reports that.
const OnlyCopyAfter = 10 * time.Second

// Copies is what a voter with a list knows about the copies of the instances whose votes the witness has deleted.
type Copies struct {
	cores       *cores.Set
	witnessTrim protocol.Instance // the last instance whose vote the witness has deleted; 0: there is no witness
	copiedAt    protocol.Time     // when another voter was last known to have the whole list
}

// NewCopies returns the Copies of a process that has heard from no other one.
func NewCopies(c *cores.Set) *Copies { return &Copies{cores: c} }

// HearLeader must be called for each heartbeat. A witness never leads, so another leader has the list.
func (c *Copies) HearLeader(now protocol.Time, leader protocol.NodeID) {
	if leader != c.cores.Self.ID {
		c.copiedAt = now
	}
}

// HearAck records the trim point in a voter's answer to the leader, or in a copy of it.
func (c *Copies) HearAck(now protocol.Time, from protocol.NodeID, ack *protocol.HeartbeatAck) {
	self := c.cores.Self.ID
	voters := c.cores.List.Members().Voters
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
func (c *Copies) WantsCheckpoint() bool {
	return c.cores.List.Applied() >= c.witnessTrim && c.cores.TrimPoint() < c.witnessTrim
}

// OnlyCopy reports whether this server leads with the help of a witness, and the other full voters are
// away, or lack votes that the witness has deleted. Then its disk may have the only copy of older data.
func (c *Copies) OnlyCopy(now protocol.Time) bool {
	members := c.cores.List.Members()
	return members.Witness() != 0 && c.cores.Leading() && now.Sub(c.copiedAt) >= OnlyCopyAfter
}
