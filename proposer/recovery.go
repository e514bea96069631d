package proposer

import "paxos/protocol"

// T is the highest trim point in the promises. The proposer proposes nothing
// until its list has reached T (rule 6). Each instance from T+1 to the last one with a vote,
// applied here or not, gets the value of the vote with the highest ballot in any promise. It
// gets a no-op only if no promise reported a vote, a later vote exists, and the instance is
// not applied here (rule 5). Client commands are proposed after these instances, and
// admitted once all of them are applied. Commands that arrive earlier are kept.

// tryLead starts phase 2 once this process's list has reached the highest
// trim point in the promises (rule 6). Until then, it proposes nothing.
// The first instance that it proposes is the one above the trim point, not
// the one above its own list: see "Informing the acceptors" in leadership.go.
//
// If the voters have changed meanwhile, the new ones must be asked in a new ballot (rule 13).
func (p *Proposer) tryLead(now protocol.Time, out *protocol.Output) {
	l := &p.lead
	l.progressAt = now
	if p.applied < l.votes.trim {
		return
	}
	if !p.members.Covers(p.promisers(), l.votes.trim) {
		p.runForLeader(now, out)
		return
	}
	l.recoverEnd = max(l.votes.last, l.votes.trim)
	if p.applied > l.recoverEnd {
		p.deposed(now) // by the ballot that decided the later instances: see votes.choose
		return
	}
	l.first = l.votes.trim + 1
	l.next = l.first
	l.markFirst = l.first
	p.state = leading
}

// proposeRecovered proposes what phase 1 recovered, in the order of instances.
func (p *Proposer) proposeRecovered(now protocol.Time, out *protocol.Output) {
	l := &p.lead
	for p.state == leading && l.next <= l.recoverEnd && p.members.Decides(p.promisers(), l.next) {
		// A lower ballot may have chosen a value here. If so, the highest vote has it (P2c in the paper, rule 5).
		value, ok := l.votes.choose(l.next, p.applied)
		if !ok {
			p.deposed(now) // by the ballot that decided this instance
			return
		}
		if !p.canPropose(acceptCost(value)) {
			return
		}
		p.propose(now, value, out)
		delete(l.votes.best, l.next-1)
	}
}
