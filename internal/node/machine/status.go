package machine

import (
	"slices"

	"paxos/internal/core/meeting"
	"paxos/protocol"
)

// Waiting returns the number of calls that wait at the front end.
func (m *Machine) Waiting() int {
	if m.Frontend == nil {
		return 0
	}
	return m.Frontend.Waiting()
}

// Card returns what this list server knows of its cluster, which has the given id.
func (m *Machine) Card(cluster protocol.ClusterID) meeting.Card {
	members := m.List.Members()
	voters := protocol.IDs(slices.Concat(members.Voters, members.Old))
	card := meeting.Card{
		Cluster:  cluster,
		Founding: m.Founding.ID(),
		Stores:   meeting.StoresOf(m.Pins.List()),
		Member:   m.Self.ID,
		Used:     m.HasHistory(),
		First:    protocol.IDs(members.First),
		Epoch:    members.Epoch,
		Members:  protocol.IDs(members.All()),
		Next:     members.Next,
		From:     members.From,
		Self: meeting.Self{
			Applied: m.List.Applied(),
			Voter:   slices.Contains(voters, m.Self.ID),
			Alone:   slices.Equal(voters, []protocol.NodeID{m.Self.ID}),
			Copied:  m.Founding.Copied(),
		},
	}
	if m.Progress != nil {
		card.Seen = m.Sightings.List()
		card.Self.Progress = m.Progress.Current()
	}
	return card
}
