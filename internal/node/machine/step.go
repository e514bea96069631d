package machine

import (
	"time"

	"paxos/internal/core/control"
	"paxos/protocol"
)

// Receive is Step for a message that came over the network in a datagram of the given size.
func (m *Machine) Receive(now protocol.Time, from protocol.Sender, msg protocol.Message, bytes int) {
	m.Step(now, from, msg)
	if m.Links != nil {
		m.Links.Arrived(now, from.ID, bytes)
		m.completeOffer(now, from.ID)
	}
}

// Step passes a message to every part that it concerns: the gate, the side protocols, and the cores.
func (m *Machine) Step(now protocol.Time, from protocol.Sender, msg protocol.Message) {
	// The gate takes out the messages from a wrong store or cluster (rule 10).
	if released := m.Gate.Hear(now, from, msg, &m.out); released != nil {
		m.Step(now, from, released) // it arrived before msg
	}
	if msg = m.Gate.Admit(now, from, msg, &m.out); msg == nil {
		return
	}

	// The side protocols. Control messages are encoded as other messages, so they must be taken out early.
	if m.Frontend != nil {
		m.Frontend.Hear(now, from, msg)
	}
	if done := m.stepControl(now, from, control.Decode(from.ID, msg)); done {
		return
	}
	hasRoom := m.stepSpace(now, from, msg)
	m.observe(now, from, msg)
	if done := m.intercept(now, from, msg, hasRoom); done {
		return
	}

	// The cores. At a list server, a Submit has reached the proposer through intercept instead.
	m.StepCores(now, from, msg, hasRoom, &m.out)
}

// stepOwnMessages passes this process's own messages to those of its parts
// that they concern, because the network does not return them.
//
// In an acceptor or proposer process, the learner receives the Accepts (an Accept is not
// a vote, so it needs no disk) and the Heartbeats (that of a leader that is catching up
// contains the instance to reach). A list server receives everything that it sends to
// others, except messages for clients: its front end queries the list instead. Messages
// that wait for the disk come back through Step when they are durable (rule 1).
func (m *Machine) stepOwnMessages(now protocol.Time) {
	// A step may add further messages, so the length is read again each time.
	for ; m.stepped < len(m.out.Now); m.stepped++ {
		s := m.out.Now[m.stepped]
		m.Meter.Sent(now, m.Self.ID, s.Msg)
		forAnotherPeer := s.Only != (protocol.Peer{}) && s.Only != m.Self.Peer
		switch {
		case s.To == protocol.GroupClients, forAnotherPeer:
		case m.Combined():
			m.Step(now, m.Self, s.Msg)
		default:
			switch s.Msg.(type) {
			case *protocol.Accept, *protocol.Heartbeat:
				m.stepSpace(now, m.Self, s.Msg)
				m.Learner.Step(now, m.Self, s.Msg, &m.out)
			}
		}
	}
}

// Disconnected reports that the connection from a peer has ended. The peer may have crashed.
func (m *Machine) Disconnected(now protocol.Time, id protocol.NodeID) {
	if m.Features != nil {
		m.Features.Disconnected(id)
	}
	if m.Progress != nil {
		m.Progress.Disconnected(id)
	}
	if m.Acceptor != nil {
		m.Acceptor.Disconnected(id)
	}
	if m.Proposer != nil {
		m.Proposer.Disconnected(now, id)
	}
	m.Learner.Resend(now, id)
	if m.Links != nil {
		m.Links.Disconnected(now, id)
	}
}

// Resumed reports that this process was suspended for d until now.
func (m *Machine) Resumed(now protocol.Time, d time.Duration) {
	m.policy.member.Resumed(now)
	if m.Proposer != nil {
		m.Proposer.Resumed(now, d)
	}
}
