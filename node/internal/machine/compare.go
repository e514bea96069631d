package machine

import (
	"fmt"
	"slices"

	"paxos/internal/core/health"
	"paxos/internal/core/version"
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
func (m *Machine) compareWith(from protocol.Sender, c protocol.Compared) {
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
		m.out.SendTo(from.Peer, compare.Message(d.Own)) // it may have been cut off when this server reported it
	}
	if d.Odd {
		subject, unit := compare.Describe(c.Point)
		m.out.Fail(fmt.Errorf("%w: the %s after %d %s; keep the folder, and rebuild the store (docs/reference/recovery.md)", storage.ErrDiverged, subject, c.Point.At, unit))
	}
}

// Report sends a checksum of this replica to all list servers, including this one.
func (m *Machine) Report(c protocol.Compared) {
	m.out.Send(protocol.GroupLearners, compare.Message(c))
	if c.Point.Subject == protocol.CompareMachine && c.Point.At == m.List.Length() {
		m.comparing.MachineReported(c.Point)
	}
}

// askToCompare asks all list servers, including this one, for the points that are due.
// It needs no deadline, because nothing is due without heartbeats.
func (m *Machine) askToCompare(now protocol.Time) {
	if m.Replicas == nil || !m.Version.Has(version.Comparisons) {
		return
	}
	for _, point := range m.comparing.Due(now, health.Recent(now, m.caughtUpAt), m.List, m.Replicas) {
		m.out.Send(protocol.GroupLearners, &point)
	}
}

// maxUnread limits the checksums that wait to be computed (rule 8).
const maxUnread = 16

// answerCompare reports this replica's state at a point, if it can determine that.
func (m *Machine) answerCompare(from protocol.Sender, p compare.Point) {
	if m.Replicas == nil {
		return
	}
	switch sum, known := m.Replicas.Own(p); {
	case known:
		m.out.SendTo(from.Peer, compare.Message(protocol.Compared{Point: p, Sum: sum}))
	case p.Subject == protocol.CompareLength && p.At == uint64(m.List.Applied()):
		m.Report(protocol.Compared{Point: p, Sum: m.List.Length()})
	case p.Subject == protocol.CompareEntries && p.At <= m.List.Length() && len(m.unread) < maxUnread && !slices.Contains(m.unread, p.At):
		m.unread = append(m.unread, p.At)
	}
}

// TakeRead removes and returns a checksum that the caller must compute and Report, or nil if there is none.
func (m *Machine) TakeRead() *compare.Read {
	if len(m.unread) == 0 {
		return nil
	}
	read := &compare.Read{View: m.List.View(), End: m.unread[0]}
	m.unread = slices.Delete(m.unread, 0, 1)
	return read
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
