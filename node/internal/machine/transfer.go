package machine

import (
	"errors"
	"time"

	"paxos/protocol"
)

// A leading list server grants a request for a transfer when a successor has reported, after the request, that it is
// fit. An earlier report does not suffice: the successor may have stopped a moment ago, or while the cluster slept.

// offer is such a request. It ends with the leadership.
type offer struct {
	request protocol.TransferLeadership
	since   protocol.Time
	until   protocol.Time
}

// offerLasts is how long the leader waits for the successor, unless the request is repeated.
const offerLasts = 2 * time.Second

// TransferLeadership asks the leader, which may be this server, to
// hand over to the given server, or to any other one if to is 0. Without a leader it does nothing.
func (m *Machine) TransferLeadership(now protocol.Time, to protocol.NodeID) {
	request := protocol.TransferLeadership{Ballot: m.Proposer.LeaderBallot(), Target: to}
	switch {
	case request.Ballot.IsZero():
	case request.Ballot == m.Ballot():
		m.beginOffer(now, request)
	case to != m.self.ID || m.fit(now):
		m.out.Send(protocol.GroupAcceptors, &request)
	}
}

// needsOffer reports whether a message asks this list server to hand over
// to a third one. A server that asks for itself has checked that it is fit.
func (m *Machine) needsOffer(from protocol.NodeID, t *protocol.TransferLeadership) bool {
	return m.Links != nil && t.Ballot == m.Ballot() && from != m.self.ID && from != t.Target
}

func (m *Machine) beginOffer(now protocol.Time, request protocol.TransferLeadership) {
	if !m.offers(now) || request != m.offer.request {
		m.offer = offer{request: request, since: now}
	}
	m.offer.until = now.Add(offerLasts)
	m.Links.Poll()
}

func (m *Machine) offers(now protocol.Time) bool {
	return now < m.offer.until && m.offer.request.Ballot == m.Proposer.LeaderBallot()
}

// completeOffer hands over if the server from which a message has just arrived is the awaited successor.
func (m *Machine) completeOffer(now protocol.Time, from protocol.NodeID) {
	to := m.offer.request.Target
	if !m.offers(now) || to != 0 && to != from || !m.mayLead(from) {
		return
	}
	link := m.Links.To(from)
	if link == nil {
		return
	}
	confirmed := link.Last.Fit && link.Last.Echo >= m.offer.since
	if confirmed || !m.Links.Reports(from) { // an earlier version can only show that it runs
		m.Proposer.TransferLeadership(now, to, &m.out)
	}
}

// The errors of CheckSuccessor. Their texts follow the name of the server.
var (
	ErrSilent = errors.New("does not answer")
	errUnfit  = errors.New("has not caught up, or its disk or state machine hangs")
)

// CheckSuccessor returns why a member cannot take over the leadership, as far as this list server knows.
func (m *Machine) CheckSuccessor(now protocol.Time, id protocol.NodeID) error {
	fit := m.fit(now)
	if link := m.Links.To(id); link != nil {
		reports := m.Links.Measures(link)
		if link.Silent(now) && (reports || m.Leading()) { // an idle follower of an earlier version sends only to the leader
			return ErrSilent
		}
		fit = link.Last.Fit || !reports
	}
	if !fit {
		return errUnfit
	}
	return nil
}
