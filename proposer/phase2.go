package proposer

import (
	"fmt"

	"paxos/internal/ring"

	"paxos/protocol"
)

// leadership is phase 2 of one ballot (Lamport 2001,
// phase 2; van Renesse and Altinbuken 2015, the commanders).
//
//	     markFirst           first              next            recoverEnd
//	---------|=================|==================|=================|------->
//	 an acceptor   accepted by a   open: proposed in  recovered, not
//	 trimmed it    majority in     this ballot, and   yet proposed
//	               this ballot     repeated
//
// Every instance is in one of these ranges (see "Informing the
// acceptors" in doc.go). The last instance applied here may be anywhere
// from markFirst-1 to recoverEnd, and moves none of the borders.
type leadership struct {
	cfg    Config
	ballot protocol.Ballot
	quorum protocol.Tally // acceptors that promised the ballot
	votes  votes          // recovered, not yet proposed

	slots      ring.Ring[slot]
	markFirst  protocol.Instance // markFirst to first-1 were chosen in this ballot
	first      protocol.Instance // the lowest instance that is not settled
	next       protocol.Instance // the lowest instance that is not proposed
	recoverEnd protocol.Instance // the highest instance with a vote in phase 1
	lastSize   int               // size of the value proposed last

	lastSettled protocol.Instance // the highest instance that a majority accepted
	settledAt   protocol.Time     // when an instance was last settled

	window
	slowest      slowest
	acceptors    []acceptorState // by member index
	resumedTimes resumedTimes    // see resumed
	heartbeatAt  protocol.Time   // when the next heartbeat is due
	progressAt   protocol.Time   // when first or applied last moved, or an idle leader proposed
	progress     ackProgress
	reads        reads
	rttProbe     rttProbe
	full         bool // an acceptor's disk is nearly full: no commands are admitted

	change   protocol.Value // membership change to be proposed, or in flight at changeAt
	changeAt protocol.Instance
	settling bool // the settlement of the change was proposed in this ballot
}

// acceptorState is what a leader knows of one acceptor.
type acceptorState struct {
	heardAt    protocol.Time     // when it last answered in this ballot
	creditedAt protocol.Time     // heardAt as resumed has set it
	lowAt      protocol.Time     // last report of a nearly full disk; 0: none, or withdrawn
	trim       protocol.Instance // the last instance in its durable checkpoint
	applied    protocol.Instance // as last reported, at appliedAt
	appliedAt  protocol.Time     // 0: never
	window     int               // how many bytes it can receive at once; 0: not reported
	round      uint64            // of the last heartbeat that it answered
	accepted   protocol.Instance // the highest instance accepted in this ballot
	slowSince  protocol.Time     // since when it is far behind; 0: it is not
}

// slot is an instance that was proposed in this ballot.
type slot struct {
	value    protocol.Value
	cost     int // size of its Accept in bytes
	sentAt   protocol.Time
	dueAt    protocol.Time // when to send it again
	tries    int
	accepted protocol.Tally // acceptors that accepted it in this ballot
	settled  bool           // accepted by a majority in this ballot, or trimmed
}

// resumedTimes contains the times as resumed has set them.
type resumedTimes struct{ progressAt, movedAt protocol.Time }

func newLeadership(cfg Config) leadership {
	l := leadership{
		cfg: cfg, window: newWindow(cfg), slowest: slowest{before: make([]uint64, 1<<10)},
		acceptors: make([]acceptorState, cfg.Quorum.Size()),
	}
	l.slots.Cover(0, 0, cfg.WindowInstances)
	return l
}

// begin starts phase 2. At first, the leader only catches up.
func (l *leadership) begin(now protocol.Time, b protocol.Ballot, quorum protocol.Tally, v votes) {
	l.clear()
	l.ballot, l.quorum, l.votes = b, quorum, v
	l.progressAt = now
	l.progress = ackProgress{movedAt: now}
	for index := range l.acceptors {
		l.acceptors[index].heardAt = now // a majority has just answered; the others still have time
	}
}

// clear resets the ballot and everything proposed in it, but keeps the measurements.
func (l *leadership) clear() {
	clear(l.slots.Slots)
	for index := range l.acceptors {
		a := &l.acceptors[index]
		a.lowAt, a.trim, a.accepted, a.slowSince, a.round = 0, 0, 0, 0, 0
	}
	l.window.clear()
	clear(l.slowest.before)
	l.slowest.sent = 0
	*l = leadership{cfg: l.cfg, slots: l.slots, window: l.window, slowest: l.slowest, acceptors: l.acceptors, resumedTimes: l.resumedTimes, progress: l.progress}
}

func (l *leadership) slot(i protocol.Instance) *slot { return l.slots.At(i) }

// canPropose reports whether an Accept of cost bytes may be proposed now. The window begins at
// the first instance that is not settled, or not applied. The voters on the next instance
// are therefore known, and a majority of them must have promised the ballot (rule 13).
func (p *Proposer) canPropose(cost int) bool {
	l := &p.lead
	begin := min(l.first, p.applied+1)
	return l.next < begin+protocol.Instance(l.cfg.WindowInstances) && l.window.fits(cost) &&
		p.members.Decides(p.promisers(), l.next)
}

// acceptCost returns the maximum size of v's Accept on the wire, in bytes.
func acceptCost(v protocol.Value) int {
	return len(v) + protocol.AcceptOverhead + protocol.FrameOverhead
}

// propose gives the next instance its value in this ballot, which never changes.
func (p *Proposer) propose(now protocol.Time, v protocol.Value, out *protocol.Output) {
	l, i := &p.lead, p.lead.next
	switch {
	case i > p.applied+protocol.Alpha:
		panic(fmt.Sprintf("proposer: rule 13: instance %d proposed while %d is applied: who votes is not known", i, p.applied))
	case p.state != leading || l.ballot != p.ballot || !p.members.Decides(p.promisers(), i):
		panic(fmt.Sprintf("proposer: rule 5: instance %d proposed while %s, without a majority's promises", i, p.state))
	case i <= l.votes.trim || i > l.recoverEnd && i <= p.applied:
		panic(fmt.Sprintf("proposer: rule 5: instance %d proposed, decided are %d and %d", i, l.votes.trim, p.applied))
	case int(i-l.first) >= len(l.slots.Slots):
		panic(fmt.Sprintf("proposer: instance %d proposed in the place of %d, which is open", i, l.first))
	case i <= l.recoverEnd && !l.votes.allow(i, p.applied, v):
		panic(fmt.Sprintf("proposer: rule 5: instance %d proposed with another value than phase 1 found", i))
	case i > l.recoverEnd && p.applied < l.recoverEnd:
		panic(fmt.Sprintf("proposer: instance %d proposed before %d was recovered", i, l.recoverEnd))
	}
	if l.first == l.next {
		l.progressAt = now
	}
	l.next++
	l.lastSize = len(v)
	*l.slot(i) = slot{value: v, cost: acceptCost(v), sentAt: now}
	l.window.sent(l.slot(i).cost)
	l.slowest.proposed(i, l.slot(i).cost)
	p.sendAccept(now, i, out)
}

// sendAccept needs no record: a proposer's only durable promise is its
// round, which has been durable since before the first Prepare (rule 3).
func (p *Proposer) sendAccept(now protocol.Time, i protocol.Instance, out *protocol.Output) {
	l := &p.lead
	s := l.slot(i)
	s.tries++
	s.dueAt = now.Add(l.timeout(p.cfg, s.tries))
	l.arm(s.dueAt)
	out.Send(protocol.GroupAcceptors, &protocol.Accept{Ballot: l.ballot, Instance: i, Mark: l.mark(), Value: s.value})
}

// onAccepted counts the distinct acceptors that accepted in this ballot
// (rule 4), until they are a majority of the voters on each instance (rule 13).
func (p *Proposer) onAccepted(now protocol.Time, from protocol.NodeID, m *protocol.Accepted) {
	if p.highest.Less(m.Ballot) {
		p.hearLeader(now, m.Ballot) // another proposer is in phase 2
	}
	if p.state != leading || m.Ballot != p.ballot {
		return
	}
	l := &p.lead
	a := &l.acceptors[p.members.All().Index(from)]
	a.heardAt = now
	voter := p.members.Add(0, from)
	for _, span := range m.Spans {
		a.accepted = max(a.accepted, span.Last)
		for i := max(span.First, l.first); i <= min(span.Last, l.next-1); i++ {
			s := l.slot(i)
			s.accepted |= voter
			if p.members.Decides(s.accepted, i) {
				l.lastSettled, l.settledAt = max(l.lastSettled, i), now
				l.settle(now, s)
			}
		}
	}
	l.advance(now)
}

// settle removes an instance that need not be sent again from the window.
func (l *leadership) settle(now protocol.Time, s *slot) {
	if s.settled {
		return
	}
	s.settled, s.value = true, nil
	l.window.settled(s.cost)
	if s.tries == 1 { // otherwise it is unknown which Accept was answered (Karn)
		l.rtt.Sample(now.Sub(s.sentAt))
	}
}

// advance moves first, and with it the end of the mark, past the settled instances.
func (l *leadership) advance(now protocol.Time) {
	for l.first < l.next && l.slot(l.first).settled {
		l.first++
		l.progressAt = now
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

// mark returns the instances that are decided with the value that this ballot gave them. They
// are only those for which a majority's Accepted *in this ballot* were counted. It does not
// suffice that the learner of this process applied an instance: a leader may have been deposed
// without knowing it, and learn from a decided list what a higher ballot chose there. Paxos'
// invariant binds the ballots above the one that chose, not those below. The value in this
// ballot could be another one, and a receiver that trusts the mark would consider it decided.
func (l *leadership) mark() protocol.CommitMark {
	if l.markFirst == l.first {
		return protocol.CommitMark{}
	}
	return protocol.CommitMark{Ballot: l.ballot, Span: protocol.Span{First: l.markFirst, Last: l.first - 1}}
}

// decided returns the instance up to which everything is decided.
func (p *Proposer) decided() protocol.Instance {
	return max(p.applied, p.lead.votes.trim, max(p.lead.first, 1)-1)
}
