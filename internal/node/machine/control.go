package machine

import (
	"paxos/internal/core/control"
	"paxos/protocol"
)

// stepControl handles a control message, and reports whether it concerns no other part.
func (m *Machine) stepControl(now protocol.Time, sender protocol.Sender, msg control.Message) (done bool) {
	from := sender.Peer
	switch msg := msg.(type) {
	case control.VersionQuestion:
		m.Features.Hear(from, msg.Sender)
		if msg.Target == m.Self.Peer && m.Features != nil {
			m.out.SendTo(from, m.Features.Answer())
		}
		return true
	case control.VersionAnswer:
		m.Features.Hear(from, msg.Reports[from.ID])
		return true
	case control.ConditionQuestion:
		if msg.Target == m.Self.Peer {
			m.out.SendTo(from, control.ConditionAnswer{Condition: m.Condition(now)}.Encode())
		}
		return true
	case control.Probe:
		if msg.Target == m.Self.Peer && m.Dependable() {
			m.out.SendTo(from, control.ProbeAnswer{}.Encode())
		}
		return true
	case control.ProbeAnswer, control.ConditionAnswer:
		return true
	case control.SickLeader:
		m.hearSick(now, from, msg)
		return true
	case control.VoteToLeader:
		if m.Acceptor != nil {
			m.Acceptor.AnswerOnly(msg.Leader)
		}
		return true
	case control.Floor:
		if m.raisesFloor(msg.Chunk) && m.Space.TakesFloor(now, sender) {
			m.dropBelow(msg.Chunk)
		}
		return true
	case control.WitnessProbe:
		abstains := m.Witness != nil && m.leaderHeard && m.failsToVote()
		return m.lacksVotes() || abstains // otherwise the acceptor answers, even if it is not Dependable: this may be a real pre-vote
	case control.CheckpointRequest:
		if msg.Target == m.Self.Peer && m.Witness == nil && msg.Through > m.Checkpoints.Last() && msg.Through <= m.List.Applied() {
			m.RequestCheckpoint()
		}
	}
	return false
}

// TracksFeatures reports whether this process keeps track of the members' versions.
func (m *Machine) TracksFeatures() bool { return m.Features != nil && m.Acceptor != nil }

// AskFeatures asks the members for their versions, if that is due. TracksFeatures must be true.
func (m *Machine) AskFeatures(now protocol.Time) { m.Features.Ask(now, &m.out) }

// mayReconfigure reports whether a process may change the members, which is how a new member
// gets its vote. A member with a state machine needs the commands that a trim has dropped.
func (m *Machine) mayReconfigure(from protocol.Peer) bool {
	lacksCommands := m.trims() && m.Features.MayHaveMachine(from)
	return m.Features.Admits(from, &m.out) && !lacksCommands
}
