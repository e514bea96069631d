package machine

import (
	"fmt"

	"paxos/node/internal/compare"
	"paxos/protocol"
	"paxos/storage"
)

// reportChunks sends the checksums of the chunks that were just completed to all list servers.
func (m *Machine) reportChunks() {
	if m.Chunks == nil {
		return
	}
	for _, sum := range m.Chunks.Take() {
		m.out.Send(protocol.GroupLearners, sum)
	}
}

// compareWith handles a list server's checksum, which may be this server's own. As with votes, the sender must
// be a member (rule 4), and admit has checked its store. Otherwise two wiped servers
// could stop the third one, which still has the list.
func (m *Machine) compareWith(from protocol.Sender, c *protocol.Checksum) {
	if m.Replicas == nil || from.Role != protocol.RoleServer {
		return
	}
	members := m.List.Members()
	if !protocol.HasMember(members.All(), from.ID) {
		return
	}
	d := m.Replicas.Add(from.ID, c, members.FullVoters())
	if d == nil {
		return
	}
	if len(d.New) > 0 {
		m.differences = append(m.differences, *d)
	}
	if from.Peer != m.self.Peer {
		m.out.SendTo(from.Peer, &d.Own) // it may have been cut off when this server reported it
	}
	if d.Odd {
		m.out.Fail(fmt.Errorf("%w: the %s after %d entries; keep the folder, and rebuild the store (docs/recovery.md)", storage.ErrDiverged, Subject(c), c.Index))
	}
}

// Subject names what a checksum covers.
func Subject(c *protocol.Checksum) string {
	if c.Machine {
		return "state machine"
	}
	return "list"
}

// TakeDifferences removes and returns the members that were found to be in another state.
func (m *Machine) TakeDifferences() []compare.Difference {
	found := m.differences
	m.differences = nil
	return found
}

// Compared returns the results of the comparisons so far.
func (m *Machine) Compared() compare.Stats {
	if m.Replicas == nil {
		return compare.Stats{}
	}
	return m.Replicas.Stats()
}
