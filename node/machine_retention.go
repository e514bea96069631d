package node

import (
	"time"

	"paxos/list"
	"paxos/protocol"
)

// ageClock lets a leader advance the list's clock (list.Front.Clock). It adds only the time that it has
// measured itself, on its monotonic clock, so the date on its machine does not matter.
type ageClock struct {
	at   protocol.Time // of the last tick; 0: the clock stands still
	sent uint64        // its time, which may not be applied yet
}

// tickAge proposes the time, if values can expire. A leader has a turn with each heartbeat, so it needs no deadline.
func (m *Machine) tickAge(now protocol.Time) {
	front, c := m.List.Front(), &m.ageClock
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
		// A clock that jumps must not empty the list.
		c.sent = max(c.sent, front.Clock) + uint64(min(now.Sub(c.at), 2*every).Milliseconds())
		c.at = now
		m.propose(now, &protocol.Retain{Epoch: front.Epoch, Clock: c.sent})
	}
}

// propose submits a command of the policy, once. If it is lost, the next one replaces it.
func (m *Machine) propose(now protocol.Time, c *protocol.Retain) {
	if m.Proposer != nil {
		m.Proposer.Step(now, m.self, c, &m.out)
	} else {
		m.out.Send(protocol.GroupProposers, c)
	}
}

// bounded reports whether the list was ever trimmed, or had a policy.
func (m *Machine) bounded() bool { return m.List.Front() != list.Front{} }

// sweeps reports whether this process determines the trims that need the list's
// chunks. A proposer of the multicast roles has none, so each acceptor does.
func (m *Machine) sweeps() bool {
	return m.bounded() && m.Acceptor != nil && m.keepsEntries() && (m.Proposer == nil || m.Proposer.Leading())
}

// refuseReplay answers a process that would replay a trimmed list from its start, and reports whether the
// request is such a one. That process must fetch a checkpoint instead: a new learner then prints no trimmed
// value, and an earlier release, which would skip the trims, cannot read it.
func (m *Machine) refuseReplay(from protocol.Sender, a *protocol.Ask) bool {
	if a.Span.First != 1 || a.Target != m.self.Peer || !m.bounded() || !m.keepsEntries() {
		return false
	}
	if m.checkpoint > 0 && m.checkpoint >= m.required.through { // it has the last trim that was requested
		m.out.SendTo(from.Peer, &protocol.Trimmed{Trim: m.checkpoint, Applied: m.List.Applied()})
	}
	return true
}

// floorOf returns the number of chunks that a valid head does not need.
func floorOf(head []byte) (uint64, error) {
	state, err := list.RestoreState(head, list.Options{SessionsOnly: true})
	if err != nil {
		return 0, err
	}
	return state.Front().Floor, nil
}

func (m *Machine) allMembers() []protocol.Member {
	members := m.List.Members()
	return members.All()
}
