package health

import (
	"time"

	"paxos/protocol"
)

// PromoteEvery is the interval between two requests for a vote.
const PromoteEvery = 200 * time.Millisecond

// promotion is what a new member knows of the space for its copy of the list.
type promotion struct {
	measured   bool              // the free space is watched
	enough     bool              // at the last measurement
	checkpoint protocol.Instance // the last one before that measurement
	copied     protocol.Instance // applied when this learner first wanted its vote
	nextAt     protocol.Time     // when to request the vote again
}

// SetRoom records whether the free space, measured after the given checkpoint, is enough for a new voter.
func (m *Member) SetRoom(enough bool, checkpoint protocol.Instance) {
	m.promotion.measured = true
	m.promotion.enough = enough
	m.promotion.checkpoint = checkpoint
}

// WantsRoom reports whether a promotion waits only for another call of SetRoom.
func (m *Member) WantsRoom(checkpoint protocol.Instance) bool {
	return m.promotion.checkpoint < m.promotion.copied && m.promotion.copied <= checkpoint
}

// Promote returns whether a learner that waits for its vote, and whose list has caught up, requests the vote now, and whether
// it needs a checkpoint. copied is the last instance in its copy of the list, or 0 if it keeps none.
//
// Its state machine must have caught up, too, its disk must work, and it needs room. Otherwise
// it could not replace a failed voter, and a failed Restore could cost the majority.
func (m *Member) Promote(now protocol.Time, copied protocol.Instance) (request, checkpoint bool) {
	p := &m.promotion
	if !m.restored() || m.hangs.cause != Stay || now < p.nextAt {
		return false, false
	}
	// A part of the copy is still in memory, so only a measurement after a checkpoint counts.
	checkpoint = p.measured && p.copied == 0 && copied != 0
	if checkpoint {
		p.copied = copied
	}
	request = !p.measured || p.enough && p.checkpoint >= p.copied
	if request {
		p.nextAt = now.Add(PromoteEvery)
	}
	return request, checkpoint
}
