package node

import (
	"slices"
	"time"

	"paxos/protocol"
)

// onTrimReport handles a copy of an answer to the leader. The witness records the trim points of the
// other voters, and these record that of the witness.
func (m *Machine) onTrimReport(now protocol.Time, from protocol.NodeID, trim protocol.Instance) {
	voters := m.List.Members().Voters
	i := slices.IndexFunc(voters, func(x protocol.Member) bool { return x.ID == from })
	switch {
	case i < 0:
	case m.witness != nil:
		m.witness.others[from] = trimReport{trim, now}
	case voters[i].Kind == protocol.KindWitness && protocol.HasMember(voters, m.self.ID):
		m.witnessTrim = max(m.witnessTrim, trim)
	case from != m.self.ID && trim >= m.witnessTrim:
		m.copiedAt = now
	}
}

// onlyCopyAfter is how long a leader must have been without another up-to-date server before it reports that.
const onlyCopyAfter = 10 * time.Second

// onlyCopy reports whether this server leads with the help of a witness, and the other full voters are
// away, or lack votes that the witness has deleted. Then its disk may have the only copy of older data.
func (m *Machine) onlyCopy(now protocol.Time) bool {
	members := m.List.Members()
	return members.Witness() != 0 && m.Proposer != nil && m.Proposer.Leading() && now.Sub(m.copiedAt) >= onlyCopyAfter
}

// advanceWitness takes the head for the next checkpoint when one is due, and reports whether
// the checkpoint may be written.
func (m *Machine) advanceWitness(now protocol.Time, due, urgent bool) bool {
	w := m.witness
	if !urgent {
		w.urgentAt = now
	}
	if due && w.next == nil {
		w.next, m.applied = &listHead{m.List.Applied(), m.List.AppendHead(nil)}, 0
	}
	if w.next == nil || !w.mayForget(now, w.next.applied, m.List.Members().Voters, urgent) {
		return false
	}
	w.durable, w.next, w.urgentAt = *w.next, nil, now
	return true
}

// appliedByWitness takes the head at the last instance of the old voters. A change of the voters is
// settled when a majority has a checkpoint from there on. Without new commands, the other voters write
// no later one, and a witness with a later head would wait for it in vain.
func (m *Machine) appliedByWitness(i protocol.Instance) {
	if members := m.List.Members(); members.Changing() && i+1 == members.From {
		m.witness.next = &listHead{i, m.List.AppendHead(nil)}
	}
}
