package machine

import (
	"paxos/internal/core/control"
	"paxos/internal/core/version"
	"paxos/protocol"
)

// stepControl handles a control message, and reports whether it concerns no other part.
func (m *Machine) stepControl(now protocol.Time, sender protocol.Sender, msg control.Message) (done bool) {
	from := sender.Peer
	switch msg := msg.(type) {
	case control.VersionQuestion:
		if !m.ReportsVersion() {
			return false
		}
		m.Features.Hear(now, from, msg.Sender)
		if msg.Target == m.Self.Peer {
			m.out.SendTo(from, m.Features.Answer())
		}
		return true
	case control.VersionAnswer:
		if m.ReportsVersion() {
			m.Features.Hear(now, from, msg.Reports[from.ID])
		}
		return true
	case control.ConditionQuestion:
		if msg.Target == m.Self.Peer {
			m.out.SendTo(from, control.ConditionAnswer{Condition: m.Condition(now)}.Encode())
		}
		return true
	case control.Probe:
		if msg.Target == m.Self.Peer && m.Policy.Dependable() {
			m.out.SendTo(from, control.ProbeAnswer{}.Encode())
		}
		return true
	case control.ProbeAnswer, control.ConditionAnswer:
		return true
	case control.SickLeader:
		m.Policy.HearSick(now, from, msg)
		return true
	case control.VoteToLeader:
		if m.Acceptor != nil {
			m.Acceptor.AnswerOnly(msg.Leader)
		}
		return true
	case control.Floor:
		m.Space.HearFloor(now, sender, msg.Chunk)
		return true
	case control.WitnessProbe:
		abstains := m.Witness != nil && m.leaderHeard && m.Policy.FailsToVote()
		return m.Recovery.LacksVotes() || abstains // otherwise the acceptor answers, even if it is not Dependable: this may be a real pre-vote
	case control.CheckpointRequest:
		if msg.Target == m.Self.Peer && m.Witness == nil && msg.Through > m.Checkpoints.Last() && msg.Through <= m.List.Applied() {
			m.Checkpoints.Request()
		}
	}
	return false
}

// TracksFeatures reports whether this process keeps track of the members' versions.
func (m *Machine) TracksFeatures() bool { return m.ReportsVersion() && m.Acceptor != nil }

// AskFeatures asks the members for their versions, if that is due. TracksFeatures must be true.
func (m *Machine) AskFeatures(now protocol.Time) { m.Features.Ask(now, &m.out) }

// VotedVersion returns the lowest version that can also apply this process's open votes. Any leader may still get them chosen.
func (m *Machine) VotedVersion() version.Number {
	required := m.ClusterVersion()
	if m.Acceptor != nil {
		for _, vote := range m.Acceptor.VotesAbove(m.List.Applied()) {
			required = max(required, version.OfValue(vote.Value))
		}
	}
	return required
}

// maySkip reports whether a member may run a version that skips commands of the required one, and if so asks for its
// version. It may have been downgraded while it missed the first of them. It could learn these by an Ask, or as the leader.
func (m *Machine) maySkip(from protocol.Sender, required version.Number) bool {
	return m.Features != nil && protocol.HasMember(m.AllMembers(), from.ID) && !m.Features.Admits(from.Peer, required, &m.out)
}

// mayReconfigure reports whether a process may change the members, which is how a new member gets its vote. If its version is
// below the cluster's, it has skipped commands. If it has a state machine, it needs the commands that a trim has dropped.
func (m *Machine) mayReconfigure(from protocol.Sender) bool {
	if m.Features == nil || from == m.Self {
		return true
	}
	lacksCommands := m.Retention.Trims() && m.Features.Reports()[from.ID].Machine
	return m.Features.Admits(from.Peer, m.ClusterVersion(), &m.out) && !lacksCommands
}
