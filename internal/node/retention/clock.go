package retention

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

// TickAge proposes the time, if this process leads and values can expire. It needs a proposer.
// A leader has a turn with each heartbeat, so it needs no deadline.
func (k *Keeper) TickAge(now protocol.Time) {
	front := k.cores.List.Front()
	c := &k.clock
	if front.Policy.MaxAgeSeconds == 0 || front.First == k.cores.List.Values() || !k.cores.Proposer.Leading() {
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
		k.Propose(now, &protocol.Retain{Epoch: front.Epoch, Clock: c.sent})
	}
}

// Propose submits a command of the policy, once. If it is lost, the next one replaces it.
func (k *Keeper) Propose(now protocol.Time, c *protocol.Retain) {
	if k.cores.Proposer != nil {
		k.cores.Proposer.Step(now, k.cores.Self, c, k.out)
	} else {
		k.out.Send(protocol.GroupProposers, c)
	}
}
