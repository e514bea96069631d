package proposer

import (
	"fmt"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// canPropose reports whether an Accept of cost bytes may be proposed now. The window begins at
// the first instance that is not settled, or not applied. The voters on the next instance
// are therefore known, and a majority of them must have promised the ballot (rule 13).
func (p *Proposer) canPropose(cost int) bool {
	l := &p.lead
	begin := min(l.first, p.applied+1)
	inWindow := l.next < begin+protocol.Instance(l.cfg.windowInstances) && l.window.fits(cost)
	return inWindow && p.members.Decides(p.promisers(), l.next)
}

// propose is phase 2a: it gives the next instance its value in this ballot, which never changes,
// and sends the Accept. If phase 1 has found votes for the instance, v must be the value of
// the highest one (proposeRecovered). Above the last vote and the trim point, any value
// is safe (proposeQueued).
func (p *Proposer) propose(now protocol.Time, v protocol.Value, out *protocol.Output) {
	p.assertProposable(v)
	i := p.openNext(now, v)
	if p.cfg.Reliable {
		p.sendOnce(now, i, out)
	} else {
		p.sendAccept(now, i, out)
	}
}

// assertProposable panics unless v may be proposed for the next instance.
func (p *Proposer) assertProposable(v protocol.Value) {
	l := &p.lead
	i := l.next
	leads := p.state == leading && l.ballot == p.ballot
	recovered := i <= l.recoverEnd
	// A recovered instance is proposed even if it is applied here: see "Informing the acceptors" in leadership.go.
	decidedEarlier := i <= l.votes.trim || !recovered && i <= p.applied
	switch {
	case i > p.applied+protocol.Alpha:
		panic(fmt.Sprintf("proposer: rule 13: instance %d proposed while %d is applied: who votes is not known", i, p.applied))
	case !leads || !p.members.Decides(p.promisers(), i):
		panic(fmt.Sprintf("proposer: rule 5: instance %d proposed while %s, without a majority's promises", i, p.state))
	case decidedEarlier:
		panic(fmt.Sprintf("proposer: rule 5: instance %d proposed, decided are %d and %d", i, l.votes.trim, p.applied))
	case int(i-l.first) >= len(l.slots.Slots):
		panic(fmt.Sprintf("proposer: instance %d proposed in the place of %d, which is open", i, l.first))
	case recovered && !l.votes.allow(i, p.applied, v):
		panic(fmt.Sprintf("proposer: rule 5: instance %d proposed with another value than phase 1 found", i))
	case !recovered && p.applied < l.recoverEnd:
		panic(fmt.Sprintf("proposer: instance %d proposed before %d was recovered", i, l.recoverEnd))
	}
}

// openNext puts v into the slot of the next instance, counts it as in flight, and returns that instance.
func (p *Proposer) openNext(now protocol.Time, v protocol.Value) protocol.Instance {
	l := &p.lead
	i := l.next
	if l.first == l.next { // the time without open instances must not count as a stall
		l.progressAt = now
	}
	l.countBurst(now)
	l.next++
	l.lastSize = len(v)
	l.lastAt = now
	// The slot begins without votes. Even that of the own acceptor counts only once it is durable (rule 1).
	*l.slot(i) = slot{value: v, cost: acceptCost(v), inFlight: l.bytes + acceptCost(v), sentAt: now}
	l.window.sent(l.slot(i).cost)
	l.slowest.proposed(i, l.slot(i).cost)
	return i
}

// sendAccept sends an Accept as a datagram, and starts its timer.
func (p *Proposer) sendAccept(now protocol.Time, i protocol.Instance, out *protocol.Output) {
	l := &p.lead
	s := l.slot(i)
	s.tries++
	s.lastAt = now
	l.arm(now.Add(l.wait(s.timeouts)))
	out.Send(protocol.GroupAcceptors, l.accept(i))
}

// onAccepted counts the distinct acceptors that accepted in this ballot
// (rule 4), until they are a majority of the voters on each instance (rule 13).
func (p *Proposer) onAccepted(now protocol.Time, from protocol.NodeID, m *protocol.Accepted) {
	if p.highest.Less(m.Ballot) {
		p.hearLeader(now, m.Ballot) // another proposer is in phase 2
	}
	// A vote in another ballot may be for another value.
	awaited := p.state == leading && m.Ballot == p.ballot
	if !awaited {
		return
	}
	l := &p.lead
	a := &l.acceptors[p.members.All().Index(from)]
	l.timeAccepted(now, a)
	voter := p.members.Add(0, from)
	for _, span := range m.Spans {
		a.accepted = max(a.accepted, span.Last)
		for i := max(span.First, l.first); i <= min(span.Last, l.next-1); i++ { // only open instances have slots
			s := l.slot(i)
			s.accepted |= voter
			if p.members.Decides(s.accepted, i) {
				l.lastSettled = max(l.lastSettled, i)
				l.settledAt = now
				l.settle(now, s)
			}
		}
	}
	l.advance(now)
}

// timeAccepted adjusts the timers of phase 2 after an Accepted has arrived. They affect only liveness.
func (l *leadership) timeAccepted(now protocol.Time, from *acceptorState) {
	from.heardAt = now
	if l.unanswered > 0 { // the waits become shorter
		l.unanswered = 0
		l.arm(now.Add(l.wait(0)))
	}
}

// onTrimmed handles an acceptor's report that everything up to trim is decided and in
// its durable checkpoint. Resending these instances is unnecessary: processes that lack
// them can fetch a checkpoint from this acceptor. Only an acceptor's report suffices,
// because the others ask acceptors. The mark begins again above trim, because too few
// Accepted may have arrived for some instances below. An instance that this ballot
// neither proposed nor recovered can only have been decided in a higher ballot.
//
// (An acceptor that answers a learner may have applied an instance, but
// not made it durable yet. For a crash in between, see ackProgress.)
func (p *Proposer) onTrimmed(now protocol.Time, trim protocol.Instance) {
	l := &p.lead
	if p.state != leading || trim < l.first {
		return
	}
	if trim >= l.next && trim > l.recoverEnd {
		p.deposed(now)
		return
	}
	for i := l.first; i <= min(trim, l.next-1); i++ {
		l.settle(now, l.slot(i))
	}
	l.votes.trimTo(trim) // some recovered instances may not have been proposed yet
	l.next = max(l.next, trim+1)
	l.first, l.markFirst = trim+1, trim+1
	l.progressAt = now
	l.advance(now)
}

// stillLeads is called when instance i was applied, and reports whether this proposer still
// leads. A recovered instance may be decided late in an older ballot. Any later instance that
// this ballot did not propose was decided in a higher one, which ends the leadership.
func (p *Proposer) stillLeads(now protocol.Time, i protocol.Instance) bool {
	if i >= p.lead.next && i > p.lead.recoverEnd {
		p.deposed(now)
		return false
	}
	p.lead.progressAt = now
	if i >= p.lead.changeAt && p.lead.changeAt != 0 {
		p.lead.change, p.lead.changeAt = nil, 0
	}
	return true
}

// tailProbes is the number of Accepts that are retransmitted at the end of the unanswered tail.
const tailProbes = 4

// retransmit resends the Accepts that are due and not settled, as far as the current
// window allows, and determines when the next one is due.
//
// An open instance below a settled one was lost. The tail, which is above all settled ones, may
// only wait for slow acceptors or their disks. Copies of it would delay the heartbeats until the
// leader is deposed, and its successor would do the same. So nothing of the tail is resent while
// the acceptors make progress, and otherwise only its end. If the tail was lost, the reply to
// such a probe triggers retransmission of the rest. After a long wait, the first open instance is
// resent too: the end may have other voters (rule 13), which do not answer.
func (p *Proposer) retransmit(now protocol.Time, out *protocol.Output) {
	l := &p.lead
	l.retransmitAt = 0
	if p.cfg.Reliable {
		p.resendStalled(now, out)
		return
	}
	budget := 0
	timeout := l.timer.Wait(0)
	tail := max(l.first, l.lastSettled+1)
	stuck := now.Sub(l.progressAt) >= p.cfg.retransmitMax
	for i := l.first; i < l.next; i++ {
		s := l.slot(i)
		due := s.lastAt.Add(l.wait(s.timeouts))
		if i >= tail {
			due = max(due, l.settledAt.Add(timeout))
		}
		probe := i+tailProbes >= l.next || stuck && i == l.first
		switch {
		case s.settled:
		case due > now:
			l.arm(due)
		case i >= tail && !probe:
			l.arm(now.Add(timeout))
		case budget > 0 && budget+s.cost > l.congestion:
			l.arm(now.Add(p.cfg.retransmitMin / 4)) // the rest after a short pause
			return
		default:
			l.timer.Expired()
			l.lost(now)
			s.timeouts++
			budget += s.cost
			l.unanswered += min(s.cost, 2*rtt.LeastWindow)
			p.stats.Retransmitted++
			p.sendAccept(now, i, out)
		}
	}
}
