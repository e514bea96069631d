package machine

import (
	"slices"

	"paxos/internal/node/space"
	"paxos/protocol"
)

// SetSpace records a measurement of the free space, and whether this process is below its reserve.
func (m *Machine) SetSpace(free int64, low bool) {
	m.Space.Set(free, low)
	if m.Acceptor != nil {
		m.Acceptor.SetLow(low)
	}
}

func (m *Machine) spaceObservation() space.Observation {
	return space.Observation{
		Self:         m.Self.Peer,
		KeepsEntries: m.KeepsEntries(),
		Leading:      m.Leading(),
		Combined:     m.Combined(),
		Ballot:       m.Ballot(),
		Applied:      m.List.Applied(),
		Floor:        m.List.Front().Floor,
		Recovering:   m.Recovering(),
		Installing:   m.CatchUp.Active(),
		HasCalls:     m.Frontend != nil && !m.Frontend.Idle(),
	}
}

// stepSpace shows a message to the limiter, and reports whether the learner or the fetcher may have it.
func (m *Machine) stepSpace(now protocol.Time, from protocol.Sender, msg protocol.Message) (hasRoom bool) {
	d := m.Space.Step(now, from, msg, m.spaceObservation(), &m.out)
	if d.Checkpoint {
		m.RequestCheckpoint()
	}
	return d.HasRoom
}

// LowDisks returns the members whose disks are nearly full. The leader knows all
// of them. Another server knows only its own disk, because heartbeats name none.
func (m *Machine) LowDisks() []protocol.Member {
	low := map[protocol.NodeID]bool{m.Self.ID: m.Space.Low()}
	for _, f := range m.Followers() {
		low[f.ID] = low[f.ID] || f.Low
	}
	return slices.DeleteFunc(slices.Clone(m.AllMembers()), func(x protocol.Member) bool { return !low[x.ID] })
}
