package policy

import (
	"errors"

	"paxos/internal/core/health"
	"paxos/protocol"
)

// TransferLeadership asks the leader, which may be this server, to
// hand over to the given server, or to any other one if to is 0. Without a leader it does nothing.
func (p *Policy) TransferLeadership(now protocol.Time, to protocol.NodeID) {
	request := protocol.TransferLeadership{Ballot: p.process.Proposer.LeaderBallot(), Target: to}
	switch {
	case request.Ballot.IsZero():
	case request.Ballot == p.process.Ballot():
		p.beginOffer(now, request)
	case to != p.process.Self.ID || p.member.Fit(now):
		p.process.Out.Send(protocol.GroupAcceptors, &request)
	}
}

// StepTransfer handles a TransferLeadership: it begins an offer, or passes the message to the cores.
func (p *Policy) StepTransfer(now protocol.Time, from protocol.Sender, t *protocol.TransferLeadership) {
	p.process.Meter.Transfer(from.ID, t)
	if p.needsOffer(from.ID, t) {
		p.beginOffer(now, *t)
		return
	}
	before := p.process.Ballot()
	const hasRoom = true // the message has no values
	p.process.StepCores(now, from, t, hasRoom, p.process.Out)
	if b := p.process.Ballot(); b != before { // only the target takes a new ballot
		p.member.Named(b)
	}
}

// needsOffer reports whether a message asks this list server to hand over
// to a third one. A server that asks for itself has checked that it is fit.
func (p *Policy) needsOffer(from protocol.NodeID, t *protocol.TransferLeadership) bool {
	return p.process.Links != nil && t.Ballot == p.process.Ballot() && from != p.process.Self.ID && from != t.Target
}

func (p *Policy) beginOffer(now protocol.Time, request protocol.TransferLeadership) {
	p.offer.Begin(now, request)
	p.process.Links.Poll()
}

// CompleteOffer hands over if the server from which a message has just arrived is the awaited successor.
func (p *Policy) CompleteOffer(now protocol.Time, from protocol.NodeID) {
	link := p.process.Links.To(from)
	if link == nil || !p.offer.Open(now, p.process.Proposer.LeaderBallot()) || !protocol.HasMember(p.process.FullVoters, from) {
		return
	}
	if p.offer.TakenBy(from, &link.Last) {
		p.HandOver(now, health.Requested, p.offer.Request.Target)
	}
}

// The errors of CheckSuccessor. Their texts follow the name of the server.
var (
	ErrSilent = errors.New("does not answer")
	errUnfit  = errors.New("has not caught up, is short of disk space, or its disk or state machine hangs")
)

// CheckSuccessor returns why a member cannot take over the leadership, as far as this list server knows.
func (p *Policy) CheckSuccessor(now protocol.Time, id protocol.NodeID) error {
	fit := p.member.Fit(now)
	if link := p.process.Links.To(id); link != nil {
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
