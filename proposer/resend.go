package proposer

import (
	"slices"
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// This file decides who gets an Accept over connections (Config.Reliable), and when it is sent again.
// To the protocol, an Accept that is not sent is a lost one, so only liveness depends on it.

// SetRecipients limits new Accepts to some list servers, including this one; nil means all. The other
// voters get an Accept only if the recipients are slow to settle it. It requires Config.Reliable.
func (p *Proposer) SetRecipients(ids []protocol.NodeID) { p.recipients = ids }

// Resend reports that requests to a list server, or its answers, were lost or refused.
// It gets those again that it has not answered. It requires Config.Reliable.
func (p *Proposer) Resend(to protocol.NodeID, out *protocol.Output) {
	if p.state == preparing {
		p.phase1.resendAt = 0
	}
	if p.state != leading || !p.members.All().Contains(to) {
		return
	}
	for i := p.lead.first; i < p.lead.next; i++ {
		if s := p.lead.slot(i); !s.settled {
			p.resendTo(i, p.members.Add(0, to)&^s.spared, out)
		}
	}
}

// sendOnce sends the Accept of an instance that was just proposed.
func (p *Proposer) sendOnce(now protocol.Time, i protocol.Instance, out *protocol.Output) {
	l := &p.lead
	s := l.slot(i)
	s.tries = 1
	s.lastAt = now
	recipients := p.recipients
	if i <= p.applied {
		// The members have this value, or request it. Only the votes are needed, and the promises came from the quickest voters.
		promisers := p.idsOf(p.promisers())
		// But a voter that is spared may promise and not vote, as one with a nearly full disk does.
		spared := func(id protocol.NodeID) bool { return recipients != nil && !slices.Contains(recipients, id) }
		if !slices.ContainsFunc(promisers, spared) {
			recipients = promisers
		}
	}
	if recipients == nil || now < l.needsAllUntil {
		l.broadcastAccept(i, out)
	} else {
		sendToServers(recipients, l.accept(i), out)
		for _, id := range p.members.All().Members() {
			if !slices.Contains(recipients, id) {
				s.spared = p.members.Add(s.spared, id)
				l.acceptors[p.members.All().Index(id)].accepted = i // see waitForSlowest
			}
		}
	}
	l.arm(now.Add(l.patience(s)))
}

// patience returns how long an open instance may wait while the leader makes no progress.
func (l *leadership) patience(s *slot) time.Duration {
	if s.spared != 0 {
		return l.timer.Timeout(l.cfg.retransmitMax, rtt.LastResort)
	}
	return l.timer.Wait(s.timeouts)
}

// resendStalled turns to the voters that were spared, and as a last resort to all that have not answered.
func (p *Proposer) resendStalled(now protocol.Time, out *protocol.Output) {
	l := &p.lead
	for i := l.first; i < l.next; i++ {
		s := l.slot(i)
		due := func() protocol.Time { return max(s.lastAt, l.progressAt).Add(l.patience(s)) }
		switch {
		case s.settled:
			continue
		case now < due():
		case s.spared != 0:
			p.resendTo(i, s.spared, out)
			s.spared = 0
			s.lastAt = now
			l.needsAllUntil = now.Add(rtt.LastResort)
		default:
			p.resendTo(i, ^s.accepted, out)
			s.lastAt = now
			s.timeouts++
		}
		l.arm(due())
	}
}

// resendTo sends the Accept of an open instance to those of some voters that have not accepted it.
func (p *Proposer) resendTo(i protocol.Instance, voters protocol.Tally, out *protocol.Output) {
	s := p.lead.slot(i)
	if ids := p.idsOf(voters &^ s.accepted); len(ids) > 0 {
		s.tries++
		p.stats.Retransmitted++
		sendToServers(ids, p.lead.accept(i), out)
	}
}

func (p *Proposer) idsOf(voters protocol.Tally) (ids []protocol.NodeID) {
	all := p.members.All()
	for _, id := range all.Members() {
		if all.Has(voters, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

func sendToServers(ids []protocol.NodeID, m protocol.Message, out *protocol.Output) {
	for _, id := range ids {
		out.SendTo(protocol.Peer{Role: protocol.RoleServer, ID: id}, m)
	}
}
