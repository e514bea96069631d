package proposer

import (
	"errors"
	"fmt"
	"math"
	"time"

	"paxos/internal/base/rtt"
	"paxos/internal/core/control"
	"paxos/protocol"
)

// firstPage is where every acceptor's first page starts, whatever is applied
// here. In effect, it starts at the acceptor's trim point. An acceptor may not
// know that an instance applied here is decided, and the leader must inform it.
const firstPage = protocol.Instance(1)

// becomeCandidate is phase 1a: it sends a Prepare in a ballot that was never used. Its round is above
// all rounds seen and recorded, and the Prepare waits for the record of the round (rule 3).
func (p *Proposer) becomeCandidate(now protocol.Time, out *protocol.Output) {
	round := p.nextRound()
	if round == 0 {
		out.Fail(errRounds)
		return
	}
	if round <= p.round {
		panic(fmt.Sprintf("proposer: rule 3: round %d after round %d", round, p.round))
	}
	p.round = round
	p.ballot = protocol.Ballot{Round: round, Proposer: p.cfg.Self.ID, Incarnation: p.cfg.Incarnation}
	p.state = preparing
	p.phase1 = newPhase1(p.bindings.known(), p.members.All().Size())
	p.stats.Candidacies++
	out.Persist([]protocol.Record{&protocol.Round{Round: round}})
	p.resendPrepare(now, out)
	p.election.contest.candidacy(now)
	p.phase1.beganAt = now
	p.phase1.timeout = p.promiseTimeout(now)
	p.phase1.timeoutAt = now.Add(p.phase1.timeout)
}

func newPhase1(bound protocol.Tally, acceptors int) phase1 {
	f := phase1{bound: bound, votes: newVotes(), next: make([]protocol.Instance, acceptors), repeated: make([]protocol.Instance, acceptors)}
	for index := range f.next {
		f.next[index] = firstPage
	}
	return f
}

// resendPrepare requests the missing pages: the first page of all
// acceptors, or the next page of each acceptor that has not delivered all.
func (p *Proposer) resendPrepare(now protocol.Time, out *protocol.Output) {
	f := &p.phase1
	f.attempts++
	p.preparedAt = now
	f.resendAt = now.Add(rtt.Insist(p.pageWait, max(p.pageWait, p.cfg.retransmitMax), f.attempts))
	if !f.roundDurable || f.founding { // acceptors that hear no candidate would elect another one meanwhile
		// Rule 3: a repeated Prepare also waits for the record of its round.
		out.PersistOne(nil, protocol.GroupAcceptors, p.prepare(firstPage, 0))
		return
	}
	all := p.members.All()
	for index, id := range all.Members() {
		if !all.Has(f.done, id) {
			out.Send(protocol.GroupAcceptors, p.prepare(f.next[index], id))
		}
	}
}

func (p *Proposer) prepare(from protocol.Instance, target protocol.NodeID) *protocol.Prepare {
	return &protocol.Prepare{Ballot: p.ballot, From: from, Target: target, Pins: p.bindings.table.List()}
}

func (p *Proposer) tickPhase1(now protocol.Time, out *protocol.Output) {
	switch {
	case now >= p.phase1.timeoutAt:
		if p.phase1.founding {
			p.finishPhase1(now, out)
		}
		if p.state == preparing {
			p.failed(now)
		}
	case now >= p.phase1.resendAt:
		copy(p.phase1.repeated, p.phase1.next)
		p.resendPrepare(now, out)
	}
}

// onPromise collects one page of an answer to this proposer's Prepare. For each instance, it keeps
// the vote with the highest ballot. Phase 1 ends when a majority has delivered all pages (rule 5).
func (p *Proposer) onPromise(now protocol.Time, from protocol.NodeID, m *protocol.Promise, out *protocol.Output) {
	if refused := p.compareBindings(now, from, m, out); refused {
		return
	}
	if awaited := p.state == preparing && m.Ballot == p.ballot; !awaited {
		p.timeLatePage(now, m)
		return
	}
	if counts := p.noteAnswer(now, from, out); !counts {
		return
	}
	taken := p.phase1.take(p.members.All(), from, m)
	p.timePage(now, from, m, taken)
	if taken {
		p.finishPhase1(now, out)
	}
}

// compareBindings learns the bindings in a Promise of any ballot, which may end a leadership (rule 10).
// It reports whether the acceptor has refused to promise, and has sent only its bindings.
func (p *Proposer) compareBindings(now protocol.Time, from protocol.NodeID, m *protocol.Promise, out *protocol.Output) (refused bool) {
	p.bindings.learn(m.Pins, out)
	p.checkQuorum(now)
	_, refused = control.Decode(from, m).(control.Bindings)
	return refused
}

// noteAnswer records that an acceptor has answered the Prepare, which may end the wait for the founders.
// It reports whether the acceptor's promise counts: its store was bound before the Prepare left (rule 10).
func (p *Proposer) noteAnswer(now protocol.Time, from protocol.NodeID, out *protocol.Output) (counts bool) {
	f := &p.phase1
	all := p.members.All()
	f.roundDurable = true // the Prepare has waited for its record (rule 3)
	f.answered = all.Add(f.answered, from)
	if firstMajority := f.took == 0 && all.Reached(f.answered); firstMajority {
		f.took = now.Sub(f.beganAt)
	}
	counts = all.Has(f.bound, from)
	if !counts && f.founding {
		// The candidate waits only for the founders' bindings, which even a promise that does not count brings.
		p.finishPhase1(now, out)
	}
	return counts
}

// timeLatePage lengthens pageWait if a page took longer than that, and its candidacy has ended.
func (p *Proposer) timeLatePage(now protocol.Time, m *protocol.Promise) {
	candidacyEnded := p.state < preparing && m.Ballot == p.ballot
	if candidacyEnded && now.Sub(p.preparedAt) > p.pageWait {
		p.waitLongerForPages()
	}
}

// timePage adjusts the timers of phase 1 after a page has arrived. They affect only liveness.
func (p *Proposer) timePage(now protocol.Time, from protocol.NodeID, m *protocol.Promise, taken bool) {
	f := &p.phase1
	index := p.members.All().Index(from)
	askedTwice := m.From <= f.repeated[index]
	answeredTwice := askedTwice && m.From < f.next[index]
	switch {
	case taken:
		if !askedTwice {
			p.pageWait = max(p.pageWait/2, p.cfg.leastPageWait())
		}
		f.attempts = 0
		if m.Next != 0 { // the pages of the others may be queued behind this one, and the next request shows that the candidate is alive
			f.resendAt = now.Add(p.pageWait)
		}
		f.timeoutAt = now.Add(f.timeout)
	case answeredTwice:
		p.waitLongerForPages() // the first answer was not lost, and the next page waits behind the copies
		f.timeoutAt = now.Add(f.timeout)
	}
}

// leastPageWait returns the shortest wait before a Prepare is repeated. A connection
// loses none, but the acceptors must keep hearing a candidate, as they do a leader.
func (c *Config) leastPageWait() time.Duration {
	if c.Reliable {
		return c.Heartbeat
	}
	return c.retransmitMin
}

// waitLongerForPages doubles the wait before a Prepare is repeated. A Prepare is small, but its answer
// is not: on a slow link or machine, needless repetitions would keep every candidate from being elected.
func (p *Proposer) waitLongerForPages() { p.pageWait = min(2*p.pageWait, p.cfg.ElectionMin) }

// requestPages requests the pages that follow those of this batch. An acceptor may
// answer one Prepare with several pages, and not each of them needs a request.
func (p *Proposer) requestPages(out *protocol.Output) {
	f := &p.phase1
	all := p.members.All()
	for index, id := range all.Members() {
		if all.Has(f.more, id) {
			out.Send(protocol.GroupAcceptors, p.prepare(f.next[index], id))
		}
	}
	f.more = 0
}

// take adds the votes of a page, and reports whether it did. The page must start where its acceptor's
// last one ended, so that no vote is missed when pages are lost, repeated or reordered (rule 5).
func (f *phase1) take(q protocol.Quorum, from protocol.NodeID, m *protocol.Promise) bool {
	index := q.Index(from)
	inOrder := !q.Has(f.done, from) && m.From == f.next[index]
	if !inOrder {
		return false
	}
	for _, v := range m.Votes {
		f.votes.add(v)
	}
	// Rule 6: up to the trim point, a missing vote means that the instance is decided, not that it is free.
	f.votes.trimTo(m.Trim)
	f.next[index] = m.Next
	if m.Next == 0 {
		f.done = q.Add(f.done, from)
		f.more &^= q.Add(0, from)
	} else {
		f.more = q.Add(f.more, from)
	}
	return true
}

// finishPhase1 starts phase 2 once a majority has delivered all pages, in
// every configuration that governs an instance above the trim point (rule 13).
func (p *Proposer) finishPhase1(now protocol.Time, out *protocol.Output) {
	quorum := p.phase1.done &^ p.bindings.disputed // a disputed store may have lost votes (rule 10)
	hasMajority := p.members.Covers(quorum, p.phase1.votes.trim)
	if !hasMajority || p.awaitsFounders(now) {
		return
	}
	p.state = catchingUp
	p.founded = true
	p.stats.Leaderships++
	p.election.failures = 0
	p.election.contest.won(now)
	p.lead.begin(now, p.ballot, quorum, p.phase1.votes)
	p.lead.latency = latency{heartbeat: p.phase1.took, accept: p.phase1.took}
	p.phase1 = phase1{}
	p.tryLead(now, out)
	if p.state >= catchingUp { // tryLead may have abandoned the ballot
		// The acceptors vote only after a Heartbeat has confirmed their stores (rule 10).
		p.tickHeartbeat(now, out)
	}
}

// longestFounding limits the wait for founders that do not answer, because it delays the start of a cluster.
const longestFounding = 2 * time.Second

// awaitsFounders reports whether a candidate that has the promises of a majority must wait for more.
// If these have neither votes nor a trim point, it is about to found a cluster. But the stores may
// be empty because they were wiped, and then only the bindings of another acceptor show that (rule 10).
func (p *Proposer) awaitsFounders(now protocol.Time) bool {
	f := &p.phase1
	clusterExists := p.founded || f.votes.last > 0 || f.votes.trim > 0
	allAnswered := f.answered.Count() == p.members.All().Size()
	if !p.cfg.AwaitFounders || clusterExists || allAnswered {
		return false
	}
	if p.foundAt == 0 { // once for all candidacies, so that rivals cannot restart each other's waits
		p.foundAt = now.Add(min(p.cfg.ElectionMax, longestFounding))
	}
	f.founding = true
	f.timeoutAt = p.foundAt
	return now < p.foundAt
}

// checkQuorum ends a leadership whose promises came from
// a store that has since become disputed (rule 10).
func (p *Proposer) checkQuorum(now protocol.Time) {
	trim := p.lead.votes.trim
	hadMajority := p.state >= catchingUp && p.members.Covers(p.lead.quorum, trim)
	if hadMajority && !p.members.Covers(p.promisers(), trim) {
		p.failed(now)
	}
}

var errRounds = errors.New("proposer: no round is left above the highest one seen")

// nextRound returns the lowest round above all that this proposer knows, or 0 if there is none.
func (p *Proposer) nextRound() uint64 {
	if seen := max(p.round, p.highest.Round); seen < math.MaxUint64 {
		return seen + 1
	}
	return 0
}

// runForLeader becomes a candidate without a pre-vote. If the stores of too few
// acceptors are known for their promises to count, it starts a pre-vote at once.
func (p *Proposer) runForLeader(now protocol.Time, out *protocol.Output) {
	p.standBy(now, 0)
	if p.mayLead() && p.members.Covers(p.bindings.known(), p.applied) {
		p.becomeCandidate(now, out)
	}
}
