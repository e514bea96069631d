package machine

import (
	"errors"

	"paxos/internal/core/health"
	"paxos/protocol"
)

// TransferLeadership asks the leader, which may be this server, to
// hand over to the given server, or to any other one if to is 0. Without a leader it does nothing.
func (m *Machine) TransferLeadership(now protocol.Time, to protocol.NodeID) {
	request := protocol.TransferLeadership{Ballot: m.Proposer.LeaderBallot(), Target: to}
	switch {
	case request.Ballot.IsZero():
	case request.Ballot == m.Ballot():
		m.beginOffer(now, request)
	case to != m.Self.ID || m.policy.member.Fit(now):
		m.out.Send(protocol.GroupAcceptors, &request)
	}
}

// stepTransfer handles a TransferLeadership: it begins an offer, or passes the message to the cores.
func (m *Machine) stepTransfer(now protocol.Time, from protocol.Sender, t *protocol.TransferLeadership) {
	m.Meter.Transfer(from.ID, t)
	if m.needsOffer(from.ID, t) {
		m.beginOffer(now, *t)
		return
	}
	before := m.Ballot()
	const hasRoom = true // the message has no values
	m.StepCores(now, from, t, hasRoom, &m.out)
	if b := m.Ballot(); b != before { // only the target takes a new ballot
		m.policy.member.Named(b)
	}
}

// needsOffer reports whether a message asks this list server to hand over
// to a third one. A server that asks for itself has checked that it is fit.
func (m *Machine) needsOffer(from protocol.NodeID, t *protocol.TransferLeadership) bool {
	return m.Links != nil && t.Ballot == m.Ballot() && from != m.Self.ID && from != t.Target
}

func (m *Machine) beginOffer(now protocol.Time, request protocol.TransferLeadership) {
	m.policy.offer.Begin(now, request)
	m.Links.Poll()
}

// completeOffer hands over if the server from which a message has just arrived is the awaited successor.
func (m *Machine) completeOffer(now protocol.Time, from protocol.NodeID) {
	link := m.Links.To(from)
	if link == nil || !m.policy.offer.Open(now, m.Proposer.LeaderBallot()) || !protocol.HasMember(m.FullVoters, from) {
		return
	}
	if m.policy.offer.TakenBy(from, &link.Last) {
		m.HandOver(now, health.Requested, m.policy.offer.Request.Target)
	}
}

// The errors of CheckSuccessor. Their texts follow the name of the server.
var (
	ErrSilent = errors.New("does not answer")
	errUnfit  = errors.New("has not caught up, is short of disk space, or its disk or state machine hangs")
)

// CheckSuccessor returns why a member cannot take over the leadership, as far as this list server knows.
func (m *Machine) CheckSuccessor(now protocol.Time, id protocol.NodeID) error {
	fit := m.policy.member.Fit(now)
	if link := m.Links.To(id); link != nil {
		if link.Silent(now) {
			return ErrSilent
		}
		fit = link.Last.Fit
	}
	if !fit {
		return errUnfit
	}
	return nil
}
