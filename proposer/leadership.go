package proposer

import (
	"time"

	"paxos/internal/base/rtt"
	"paxos/internal/base/scratch"
	"paxos/protocol"
)

// Informing the acceptors
//
// A multicast acceptor does not receive the Accepted of the others, and a list server may miss them. An
// acceptor then learns what is decided from a leader's CommitMark, or from
// another acceptor that has learned it. Only an acceptor that knows what is decided
// applies it, checkpoints it, deletes its votes, and can answer late learners.
// A leader must therefore inform the acceptors, whatever its predecessor has
// reported, and whatever it knows itself. The invariant of a leadership that continues is:
//
//	every instance is at or below the trim point of an acceptor, which has it
//	in its checkpoint; or within this leadership's mark; or open, which means
//	proposed in its ballot and repeated until a majority of distinct acceptors
//	has accepted it in this very ballot; or still to be proposed.
//
// It holds at the beginning, because phase 1 begins at instance 1 and everything above the highest trim
// point is proposed again. An open instance is settled only by a majority's Accepted of this ballot, which
// the proposer counts itself, or by an acceptor's trim point. Applying the instance here only drives
// acknowledgements and admission: the Accepted of an older ballot may arrive late and be counted
// only by the learner of this process, which does not inform the acceptors. Applying it does not
// allow the leader to mark it either. A mark states that an instance is decided with *the value
// that this ballot gave it*, and its receivers do not check that. But a leader may have been
// deposed without knowing it, and learn from a decided list what a higher ballot chose.
//
// Acceptors may lose what they have learned, and all of them may do so in a power
// failure. If the only checkpoint of an instance below the mark is then lost with its
// disk, no process will ever inform the other acceptors. Each HeartbeatAck therefore
// reports how far the acceptor has applied. A leader that sees none of them advance,
// below the end of its mark, steps down, and phase 1 begins again at their trim points.

// leadership is phase 2 of one ballot (Lamport 2001,
// phase 2; van Renesse and Altinbuken 2015, the commanders).
//
//	     markFirst           first              next            recoverEnd
//	---------|=================|==================|=================|------->
//	 an acceptor   accepted by a   open: proposed in  recovered, not
//	 trimmed it    majority in     this ballot, and   yet proposed
//	               this ballot     repeated
//
// Every instance is in one of these ranges (see the invariant
// above). The last instance applied here may be anywhere
// up to the higher of next-1 and recoverEnd, and moves none of the borders.
type leadership struct {
	cfg     Config
	ballot  protocol.Ballot
	beganAt protocol.Time
	quorum  protocol.Tally // acceptors that promised the ballot
	votes   votes          // recovered, not yet proposed

	slots      scratch.Ring[slot]
	markFirst  protocol.Instance // markFirst to first-1 were chosen in this ballot
	first      protocol.Instance // the lowest instance that is not settled
	next       protocol.Instance // the lowest instance that is not proposed
	recoverEnd protocol.Instance // the highest instance with a vote in phase 1
	lastSize   int               // size of the value proposed last
	lastAt     protocol.Time     // when the last value was proposed
	heldUntil  protocol.Time     // when queued commands stop waiting for the values in flight; 0: none wait for them

	lastSettled   protocol.Instance // the highest instance that a majority accepted
	settledAt     protocol.Time     // when an instance was last settled
	needsAllUntil protocol.Time     // no acceptor is spared until then, because the others did not suffice

	window
	slowest      slowest
	burst        burst
	acceptors    []acceptorState // by member index
	resumedTimes resumedTimes    // see resumed
	heartbeatAt  protocol.Time   // when the next heartbeat is due
	progressAt   protocol.Time   // when first or applied last moved, or an idle leader proposed
	progress     ackProgress
	reads        reads
	probes       []rttProbe // not answered by a majority yet, oldest first
	latency      latency
	space        space

	change   protocol.Value // membership change to be proposed, or in flight at changeAt
	changeAt protocol.Instance
	settling bool // the settlement of the change was proposed in this ballot

	retains protocol.Value // commands to trim that wait to be proposed
}

// acceptorState is what a leader knows of one acceptor.
type acceptorState struct {
	heardAt    protocol.Time     // when it last answered in this ballot
	creditedAt protocol.Time     // heardAt as resumed has set it
	low        bool              // its disk is nearly full, as last reported in this ballot
	trim       protocol.Instance // the last instance in its durable checkpoint
	applied    protocol.Instance // as last reported, at appliedAt
	appliedAt  protocol.Time     // 0: never
	window     int               // how many bytes it can receive at once; 0: not reported
	round      uint64            // of the last heartbeat that it answered
	accepted   protocol.Instance // the highest instance accepted in this ballot, or not sent to it
	slowSince  protocol.Time     // since when it is far behind; 0: it is not
}

// slot is an instance that was proposed in this ballot.
type slot struct {
	value    protocol.Value // nil once settled
	cost     int            // size of its Accept in bytes
	inFlight int            // bytes of Accepts when it was proposed, including its own
	sentAt   protocol.Time  // when it was proposed
	lastAt   protocol.Time  // when its timer last started
	tries    int            // how often its Accept was sent
	timeouts int            // how often its timer has expired; the wait grows with it
	spared   protocol.Tally // acceptors to which it was not sent
	accepted protocol.Tally // acceptors that accepted it in this ballot
	settled  bool           // accepted by a majority in this ballot, or trimmed
}

// resumedTimes contains the times as resumed has set them.
type resumedTimes struct{ progressAt, movedAt protocol.Time }

// ackProgress records how far the acceptors know what is decided, from their answers to
// heartbeats. A leader reports decisions with its marks. No mark covers an instance that lies
// below the first mark and in the checkpoint of no living acceptor (see "Informing the
// acceptors" above). The leader then runs phase 1 again, from the acceptors' trim points.
//
// Acceptors get decisions from each other, so the most advanced one counts.
type ackProgress struct {
	best    protocol.Instance
	movedAt protocol.Time // when best last grew, was high enough, or no answer was recent
}

// rttProbe is a Heartbeat that measures how long a majority takes to answer without using a disk.
// An Accept cannot measure that if it is repeated before the first answer can arrive, because
// it is unknown which one was answered (Karn). A round of Heartbeats can, if it was sent once.
type rttProbe struct {
	round  uint64
	sentAt protocol.Time
	heard  protocol.Tally
}

func newLeadership(cfg Config) leadership {
	l := leadership{
		cfg: cfg, window: newWindow(cfg),
		acceptors: make([]acceptorState, cfg.Quorum.Size()),
	}
	l.slots.Cover(0, 0, cfg.windowInstances)
	l.slowest.before.Cover(0, 0, 1<<10)
	return l
}

// begin starts phase 2. At first, the leader only catches up.
func (l *leadership) begin(now protocol.Time, b protocol.Ballot, quorum protocol.Tally, v votes) {
	l.clear()
	l.ballot = b
	l.quorum = quorum
	l.votes = v
	l.beganAt = now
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
		a.trim = 0
		a.accepted = 0
		a.slowSince = 0
		a.round = 0
		a.low = false
	}
	l.window.clear()
	clear(l.slowest.before.Slots)
	l.slowest.sent = 0
	*l = leadership{cfg: l.cfg, slots: l.slots, window: l.window, slowest: l.slowest, acceptors: l.acceptors, resumedTimes: l.resumedTimes, progress: l.progress}
}

func (l *leadership) slot(i protocol.Instance) *slot { return l.slots.At(i) }

// accept returns the Accept of an open instance. It needs no record: a proposer's only durable
// promise is its round, which has been durable since before the first Prepare (rule 3).
func (l *leadership) accept(i protocol.Instance) *protocol.Accept {
	return &protocol.Accept{Ballot: l.ballot, Instance: i, Mark: l.mark(), Value: l.slot(i).value}
}

// acceptCost returns the maximum size of v's Accept on the wire, in bytes.
func acceptCost(v protocol.Value) int {
	return len(v) + protocol.AcceptOverhead + protocol.FrameOverhead
}

// settle removes an instance that need not be sent again from the window.
func (l *leadership) settle(now protocol.Time, s *slot) {
	if s.settled {
		return
	}
	s.settled = true
	s.value = nil
	l.window.settled(s.cost)
	l.latency.accept += (now.Sub(s.sentAt) - l.latency.accept) / 8
	l.timer.Answered(now.Sub(s.sentAt), s.tries > 1)
	if s.tries == 1 { // otherwise it is unknown which Accept was answered (Karn)
		l.path.Sample(s.cost, s.inFlight, now.Sub(s.sentAt))
		l.adjust()
	}
}

// pace returns how long a value or a round of reads may wait for the one before it.
func (l *leadership) pace() time.Duration { return rtt.Pace(max(l.timer.Mean, l.latency.heartbeat)) }

// advance moves first, and with it the end of the mark, past the settled instances.
func (l *leadership) advance(now protocol.Time) {
	for l.first < l.next && l.slot(l.first).settled {
		l.first++
		l.progressAt = now
	}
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

// findLimit sets the limit to the lowest one that is configured or reported.
func (l *leadership) findLimit() {
	l.allowed = l.maxBytes
	for _, a := range l.acceptors {
		if a.window != 0 {
			l.allowed = min(l.allowed, a.window)
		}
	}
	l.allowed = max(l.allowed, l.valueCost)
	l.adjust()
}

// waitForSlowest determines how much of the window the slowest acceptor leaves open.
func (l *leadership) waitForSlowest(now protocol.Time) {
	l.open = l.congestion
	for index := range l.acceptors {
		a := &l.acceptors[index]
		// The majority has not accepted l.bytes either.
		behind := l.slowest.between(a.accepted+1, l.next) - l.bytes
		switch {
		case a.window == 0 || a.low || behind <= a.window/2:
			a.slowSince = 0
			continue
		case a.slowSince == 0:
			a.slowSince = max(now, 1)
		}
		if now.Sub(a.slowSince) < slowAcceptorTimeout {
			l.open = min(l.open, scale(l.congestion, 2*max(a.window-behind, 0), a.window))
		}
	}
	if now.Sub(l.settledAt) >= l.cfg.Heartbeat {
		// An acceptor that has read everything it received, and lost the rest, needs a new Accept.
		l.open = max(l.open, l.valueCost)
	}
}

// latestApplied returns the highest instance that a recent answer
// reported as applied, and whether there was a recent answer.
func (l *leadership) latestApplied(now protocol.Time) (best protocol.Instance, any bool) {
	for _, a := range l.acceptors {
		if a.appliedAt != 0 && now.Sub(a.appliedAt) < l.cfg.ElectionMax {
			best, any = max(best, a.applied), true
		}
	}
	return best, any
}

// maxProbes bounds the probes. With the default heartbeat, they cover at least 6 s.
const maxProbes = 256

// startProbe is called when a Heartbeat is sent. first is set if it is the first one of its round.
func (l *leadership) startProbe(now protocol.Time, first bool) {
	n := len(l.probes)
	switch {
	case !first && n > 0 && l.probes[n-1].round == l.reads.round:
		l.probes = l.probes[:n-1]
	case first && (n == 0 || now.Sub(l.probes[n-1].sentAt) >= l.cfg.Heartbeat/2):
		l.probes = append(l.probes[max(n+1-maxProbes, 0):], rttProbe{round: l.reads.round, sentAt: now})
	}
}

// resumed moves the times from which silence and stalls are counted by d. Each is moved once until
// it is set again, so that a leader that is cut off steps down, however often it is delayed.
func (l *leadership) resumed(now protocol.Time, d time.Duration) {
	for index := range l.acceptors {
		shiftTime(&l.acceptors[index].heardAt, &l.acceptors[index].creditedAt, now, d)
	}
	shiftTime(&l.progressAt, &l.resumedTimes.progressAt, now, d)
	shiftTime(&l.progress.movedAt, &l.resumedTimes.movedAt, now, d)
}

func shiftTime(at, credited *protocol.Time, now protocol.Time, d time.Duration) {
	if *at != *credited {
		*at = min(at.Add(d), now)
		*credited = *at
	}
}

// rearrange moves what is known of each acceptor to its index
// in another membership. New acceptors get the value unknown.
func rearrange[T any](list []T, from, to *protocol.Membership, unknown T) []T {
	moved := make([]T, to.All().Size())
	for index, id := range to.All().Members() {
		if old := from.All().Index(id); old >= 0 {
			moved[index] = list[old]
		} else {
			moved[index] = unknown
		}
	}
	return moved
}

func (l *leadership) configure(now protocol.Time, from, to *protocol.Membership) {
	l.settling = false
	l.quorum = to.Carry(l.quorum, from)
	for i := range l.slots.Slots {
		l.slots.Slots[i].accepted = to.Carry(l.slots.Slots[i].accepted, from)
		l.slots.Slots[i].spared = to.Carry(l.slots.Slots[i].spared, from)
	}
	for i := range l.probes {
		l.probes[i].heard = to.Carry(l.probes[i].heard, from)
	}
	l.acceptors = rearrange(l.acceptors, from, to, acceptorState{heardAt: now, accepted: l.next - 1})
	l.findLimit()
}
