package machine

import (
	"fmt"
	"time"

	"paxos/internal/core/control"
	"paxos/protocol"
)

// Receive is Step for a message that came over the network in a datagram of the given size.
func (m *Machine) Receive(now protocol.Time, from protocol.Sender, msg protocol.Message, bytes int) {
	m.Step(now, from, msg)
	if m.Links != nil {
		m.Links.Arrived(now, from.ID, bytes, &m.out)
		m.Policy.completeOffer(now, from.ID)
	}
}

// Step passes a message to every part that it concerns.
func (m *Machine) Step(now protocol.Time, from protocol.Sender, msg protocol.Message) {
	decoded := from == m.self || m.Version.Decodes(msg) // a message to this process itself is never encoded
	if !decoded {
		return
	}
	if released := m.Gate.Hear(now, from, msg, &m.out); released != nil {
		m.Step(now, from, released)
	}
	if msg = m.Gate.Admit(now, from, msg, &m.out); msg == nil {
		return
	}
	if m.Frontend != nil {
		m.Frontend.Hear(now, from, msg)
	}
	if m.stepControl(now, from.Peer, control.Decode(from.ID, msg)) {
		return
	}
	if pings := m.PolicyConfig.Pings; pings != nil {
		pings.step(now, from, msg)
	}
	fits := m.space.step(now, m, from, msg)
	switch msg := msg.(type) {
	case *protocol.Heartbeat:
		m.hearLeader(now, msg)
	case *protocol.Accept:
		if msg.Instance > m.List.Applied() {
			m.Policy.member.Proposed(now, msg.Instance)
		}
	case *protocol.Submit:
		if m.Links != nil {
			m.Links.Submit(now, from, msg, &m.out)
			return
		}
	case *protocol.LinkReport:
		if m.Links != nil {
			m.Links.HearReport(now, from, msg, m.Gate.Leader(), &m.out)
		}
		return
	case *protocol.TransferLeadership:
		m.Meter.Transfer(from.ID, msg)
		if m.Policy.needsOffer(from.ID, msg) {
			m.Policy.beginOffer(now, *msg)
			return
		}
		defer m.Policy.noteTransfer(m.Ballot())
	case *protocol.ReadAt:
		if msg.Target != m.self.Peer {
			return
		}
		m.lastRead = *msg
		if m.Frontend != nil {
			m.Frontend.Answer(now, msg)
		}
		return
	case *protocol.HeartbeatAck:
		m.onTrimReport(now, from.ID, msg)
		m.noteLearner(from.ID, msg)
	case *protocol.Fetch:
		if msg.Target == m.self.Peer && m.witness == nil {
			m.prepareFor(msg)
			m.requests = append(m.requests, FetchRequest{From: from, Fetch: msg})
		}
		return
	case *protocol.Piece:
		if fits {
			m.Fetcher.Step(now, from, msg, &m.out)
		}
		if m.RepairFetcher != nil {
			m.RepairFetcher.Step(now, from, msg, &m.out)
		}
		return
	case *protocol.Reconfigure:
		if !m.mayReconfigure(from) {
			return
		}
	case *protocol.PreVote, *protocol.Prepare:
		if m.maySkip(from, m.VotedVersion()) {
			return
		}
	case *protocol.Checksum, *protocol.Compare, *protocol.Compared:
		m.Comparer.Step(from.Peer, msg, &m.out)
		return
	case *protocol.Ask:
		if m.Links != nil && m.fetchedFloor > m.List.Front().Floor { // the peer must not turn to a checkpoint that lacks chunks
			m.out.SendTo(from.Peer, &protocol.Decided{})
			return
		}
		if m.refuseReplay(now, from, msg) || msg.Target == m.self.Peer && m.maySkip(from, m.ClusterVersion()) {
			if m.Links != nil && m.Links.Reports(from.ID) {
				m.out.SendTo(from.Peer, &protocol.Decided{}) // the peer would wait for an answer
			}
			return
		}
		// Only acceptors have values in their logs.
		if forgot := m.Learner.Forgot(msg); forgot != nil && m.Acceptor != nil {
			m.replayFromLog(from, msg.Span, forgot)
			return
		}
	}
	if m.Acceptor != nil {
		m.Acceptor.Step(now, from, msg, &m.out)
	}
	if m.Proposer != nil {
		m.Proposer.Step(now, from, msg, &m.out)
	}
	if fits {
		m.Learner.Step(now, from, msg, &m.out)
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
		m.Links.ConnectionEnded(now, id)
	}
}

// Resumed reports that this process was suspended for d until now.
func (m *Machine) Resumed(now protocol.Time, d time.Duration) {
	m.Policy.member.Resumed(now)
	if m.Proposer != nil {
		m.Proposer.Resumed(now, d)
	}
}

// hearLeader records what a leader reports as decided.
func (m *Machine) hearLeader(now protocol.Time, h *protocol.Heartbeat) {
	m.leaderDecided, m.leaderHeard = max(m.leaderDecided, h.Decided), true
	m.Meter.Heartbeat(now, h.Ballot)
	if h.Ballot.Proposer != m.self.ID {
		m.copiedAt = now
	}
	if m.List.Applied() >= h.Decided {
		m.caughtUpAt = max(now, 1)
		if m.Links != nil {
			m.Links.CaughtUp(now, h.Ballot, &m.out)
		}
	}
}

// applyAll applies decided instances until no more result from them.
func (m *Machine) applyAll(now protocol.Time) {
	for m.effects.Unknown == nil {
		m.stepOwnMessages(now)
		m.recordRound()
		if len(m.out.Decided) == 0 {
			return
		}
		decided := m.out.Decided
		m.out.Decided = nil
		for _, d := range decided {
			if m.apply(now, d); m.effects.Unknown != nil {
				return
			}
		}
		m.reuse(decided)
	}
}

// reuse keeps the emptied slice for the next decisions, unless there are new ones already.
func (m *Machine) reuse(decided []protocol.Decision) {
	if m.out.Decided == nil {
		clear(decided) // do not keep the values alive
		m.out.Decided = decided[:0]
	}
}

func (m *Machine) apply(now protocol.Time, d protocol.Decision) {
	m.effects.Reset()
	before := m.List.Length()
	m.List.Apply(d.Instance, d.Value, &m.effects)
	if err := m.effects.Unknown; err != nil { // no checkpoint follows, so a later release applies the instance again
		m.out.Fail(fmt.Errorf("apply instance %s: %w; upgrade this program", d.Instance, err))
		return
	}
	if m.effects.Retained && m.keepsEntries() { // frees the space, and shows the trim to new processes
		m.required.through, m.newcomers.through = d.Instance, d.Instance
	}
	m.Comparer.ReportChunks(&m.out)
	m.Meter.Applied(now, d.Instance, m.List.Length()-before)
	if m.Watch.Applied != nil {
		m.Watch.Applied(d.Instance, d.Value)
	}
	m.applied += uint64(len(d.Value)) + InstanceCost
	if m.effects.Members {
		m.configure(now)
	}
	m.Learner.Applied(d.Instance)
	if m.witness == nil {
		m.learned.waiting = append(m.learned.waiting, learnedAt{Decision: d, at: now})
	}
	if m.Acceptor != nil {
		m.Acceptor.Learned(d.Instance)
		if m.witness != nil {
			m.appliedByWitness(d.Instance)
		} else {
			m.decided = append(m.decided, d)
		}
	}
	if m.Proposer != nil {
		m.Proposer.Applied(now, d.Instance, &m.effects, &m.out)
	}
	if m.Frontend != nil {
		m.Frontend.Applied(now, d.Instance, &m.effects)
	}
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
	for ; m.stepped < len(m.out.Now); m.stepped++ {
		s := m.out.Now[m.stepped]
		m.Meter.Sent(now, m.self.ID, s.Msg)
		switch {
		case s.To == protocol.GroupClients || s.Only != (protocol.Peer{}) && s.Only != m.self.Peer:
		case m.Combined():
			m.Step(now, m.self, s.Msg)
		default:
			switch s.Msg.(type) {
			case *protocol.Accept, *protocol.Heartbeat:
				m.Learner.Step(now, m.self, s.Msg, &m.out)
			}
		}
	}
}

// recordRound records the highest round, which only checkpoints need.
func (m *Machine) recordRound() {
	for _, rec := range m.out.Records {
		if rec, ok := rec.(*protocol.Round); ok {
			m.Round = max(m.Round, rec.Round)
		}
	}
}
