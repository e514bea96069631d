package machine

import "paxos/protocol"

// checkProgress keeps an older copy of a store out of the quorums; see package rollback.
// It reports whether the other parts may handle the message now.
func (m *Machine) checkProgress(now protocol.Time, from protocol.Sender, msg protocol.Message) bool {
	if from.Peer == m.self.Peer {
		return true
	}
	if m.Sightings != nil {
		m.Sightings.Step(from, msg, &m.out)
	}
	if m.Progress == nil {
		return true
	}
	if released := m.Progress.Hear(now, from, msg, &m.out); released != nil {
		m.Step(now, from, released)
	}
	// The process ends with this turn if the check has failed, and must not vote until then.
	return m.out.Fatal == nil && !m.Progress.Holds(from, msg)
}
