package machine

import (
	"paxos/internal/node/catchup"
	"paxos/protocol"
)

// observe shows a message to the parts that follow it, but never keep it from the cores.
func (m *Machine) observe(now protocol.Time, from protocol.Sender, msg protocol.Message) {
	m.observeForPolicy(now, from, msg)
	switch msg := msg.(type) {
	case *protocol.Heartbeat:
		m.leaderDecided = max(m.leaderDecided, msg.Decided)
		m.leaderHeard = true
		m.Meter.Heartbeat(now, msg.Ballot)
		if msg.Ballot.Proposer != m.Self.ID {
			m.copies.HearLeader(now)
		}
	case *protocol.HeartbeatAck:
		if voters := m.List.Members().Voters; m.Witness == nil {
			m.copies.HearAck(now, m.Self.ID, from.ID, msg, voters)
		} else if protocol.HasMember(voters, from.ID) {
			m.Witness.HearAck(now, from.ID, msg)
		}
		m.noteLearner(from.ID, msg)
	}
}

// intercept passes a message to the side protocol that handles it. It
// returns false if the message must go on to the cores. hasRoom is as for StepCores.
func (m *Machine) intercept(now protocol.Time, from protocol.Sender, msg protocol.Message, hasRoom bool) (done bool) {
	switch msg := msg.(type) {
	// Messages for the cores, which a side protocol may refuse, answer, or pass on itself:
	case *protocol.PreVote, *protocol.Prepare:
		return !m.Features.Admits(from.Peer, &m.out)
	case *protocol.Reconfigure:
		return !m.mayReconfigure(from.Peer)
	case *protocol.Ask:
		return m.interceptAsk(now, from, msg)
	case *protocol.Submit:
		if m.Links == nil {
			return false
		}
		m.Links.Submit(now, from, msg, &m.out) // to the proposer; a refusal is reported to the sender
	case *protocol.TransferLeadership:
		m.stepTransfer(now, from, msg)

	// Messages of the side protocols:
	case *protocol.LinkReport:
		if m.Links != nil {
			m.Links.HearReport(now, from, msg, m.Gate.Leader(), &m.out)
		}
	case *protocol.Checksum, *protocol.Compare, *protocol.Compared:
		m.Comparer.Step(from.Peer, msg, &m.out)
	case *protocol.ReadAt:
		m.onReadAt(now, msg)
	case *protocol.Fetch:
		if serves := msg.Target == m.Self.Peer && m.Witness == nil; serves {
			m.prepareFor(msg)
			m.requests = append(m.requests, catchup.Request{From: from, Fetch: msg})
		}
	case *protocol.Piece:
		if hasRoom {
			m.Fetcher.Step(now, from, msg, &m.out)
		}
		if m.RepairFetcher != nil {
			m.RepairFetcher.Step(now, from, msg, &m.out)
		}
	default:
		return false
	}
	return true
}

// onReadAt takes a leader's answer to a linearizable read (rule 12).
func (m *Machine) onReadAt(now protocol.Time, r *protocol.ReadAt) {
	if r.Target != m.Self.Peer {
		return
	}
	m.lastRead = *r
	if m.Frontend != nil {
		m.Frontend.Answer(now, r)
	}
}

// interceptAsk handles a request for decisions, unless the learner may answer it from its memory.
func (m *Machine) interceptAsk(now protocol.Time, from protocol.Sender, a *protocol.Ask) (done bool) {
	isServer := m.Links != nil
	lacksChunks := m.lacksChunks()
	if isServer && lacksChunks { // the peer must not turn to such a checkpoint
		m.out.SendTo(from.Peer, &protocol.Decided{})
		return true
	}
	// Nor must an acceptor or a learner, which ask the next peer. A proposer needs only the head, and may find it nowhere else.
	needsChunks := from.Role == protocol.RoleAcceptor || from.Role == protocol.RoleLearner
	if lacksChunks && needsChunks && a.Target == m.Self.Peer {
		return true
	}
	tooOld := a.Target == m.Self.Peer && !m.Features.Admits(from.Peer, &m.out)
	if tooOld || m.refuseReplay(now, from, a) {
		if isServer { // the peer awaits an answer before it asks the next one
			m.out.SendTo(from.Peer, &protocol.Decided{})
		}
		return true
	}
	// Only acceptors have values in their logs.
	if forgot := m.Learner.Forgot(a); forgot != nil && m.Acceptor != nil {
		m.replayFromLog(from, a.Span, forgot)
		return true
	}
	return false
}

// replayFromLog answers a request for decisions that have left the memory. If they were trimmed, the checkpoint
// is the shorter way. A learner of the multicast roles gets them nevertheless, because it prints each value.
//
// The log serves only recent decisions for which this acceptor has voted. Their
// index is in memory (storage/decided.go), so a restart clears it.
func (m *Machine) replayFromLog(from protocol.Sender, span protocol.Span, forgot *protocol.Trimmed) {
	if m.retention.obsolete.trimmed(span.First) && from.Role != protocol.RoleLearner {
		m.out.SendTo(from.Peer, forgot)
		return
	}
	m.requests = append(m.requests, catchup.Request{From: from, Span: span, Forgot: forgot})
}

// settleSideProtocols lets the side protocols act on the list as this turn has left it.
func (m *Machine) settleSideProtocols(now protocol.Time) {
	m.pauseCatchUp(now, m.Space.EndTurn(now, m.spaceObservation(), &m.out))
	m.advanceCatchUp(now)
	if m.Links != nil {
		m.Links.Refresh() // before the policy reads FreshAt
	}
	m.settlePolicy(now)
	m.Founding.Report(now, m.Seeds, &m.out)
	if m.Witness != nil && m.Checkpoints.Requested() {
		m.askForCheckpoints(now)
	}
	if reportsProgress := m.Progress != nil && !m.needsSightings(); reportsProgress {
		m.Progress.Report(now, &m.out)
	}
	if m.Links != nil {
		m.Links.SendReports(now, m.describeHealth, &m.out) // last, because each report counts the bytes sent before it
	}
}
