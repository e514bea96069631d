package machine

import (
	"time"

	"paxos/protocol"
)

// ageClock lets a leader advance the list's clock (list.Front.Clock). It adds only the time that it has
// measured itself, on its monotonic clock, so the date on its machine does not matter.
type ageClock struct {
	at   protocol.Time // of the last tick; 0: the clock stands still
	sent uint64        // its time, which may not be applied yet
}

// tickAge proposes the time, if this process leads and values can expire. It needs a proposer.
// A leader has a turn with each heartbeat, so it needs no deadline.
func (m *Machine) tickAge(now protocol.Time) {
	front := m.List.Front()
	c := &m.retention.clock
	if front.Policy.MaxAgeSeconds == 0 || front.First == m.List.Values() || !m.Proposer.Leading() {
		*c = ageClock{}
		return
	}
	age := time.Duration(front.Policy.MaxAgeSeconds) * time.Second
	every := min(max(age/100, 100*time.Millisecond), time.Minute)
	switch {
	case c.at == 0:
		c.at = now
	case now.Sub(c.at) >= every:
		// The time stays close to the decided one. Otherwise a clock that jumps would empty the list, and
		// ticks that wait for a majority behind a value would expire it as soon as it is decided.
		limit := front.Clock + uint64((2 * every).Milliseconds())
		c.sent = min(max(c.sent, front.Clock)+uint64(now.Sub(c.at).Milliseconds()), limit)
		c.at = now
		m.ProposeRetain(now, &protocol.Retain{Epoch: front.Epoch, Clock: c.sent})
	}
}

// ProposeRetain submits a command of the policy, once. If it is lost, the next one replaces it.
func (m *Machine) ProposeRetain(now protocol.Time, c *protocol.Retain) {
	if m.Proposer != nil {
		m.Proposer.Step(now, m.Self, c, &m.out)
	} else {
		m.out.Send(protocol.GroupProposers, c)
	}
}
