package proposer

import "paxos/protocol"

// Idle reports whether this proposer has nothing to do but to send or await heartbeats. settled
// means that it leads, and that all acceptors have applied everything and answered the last
// heartbeat, so that no message between them and this proposer is in flight. See also Answered.
func (p *Proposer) Idle() (idle, settled bool) {
	if p.state != leading {
		return p.state == standby && !p.election.leader.IsZero(), false
	}
	l, r := &p.lead, &p.lead.reads
	if l.first < l.next || l.next <= l.recoverEnd || l.change != nil || p.admit.Stats().Queued > 0 ||
		len(r.inFlight)+len(r.waiting)+len(r.ready) > 0 {
		return false, false
	}
	settled = true
	for index := range p.members.All().Members() {
		a := &l.acceptors[index]
		if a.applied < p.decided() || a.lowAt != 0 {
			return false, false
		}
		settled = settled && a.round == r.round
	}
	return true, settled
}

// Answered reports the same of a learner, whose last answer to a heartbeat is a. The
// proposer itself ignores the answers of processes that do not vote.
func (p *Proposer) Answered(a protocol.HeartbeatAck) bool {
	return p.state == leading && a.Ballot == p.ballot && a.Round == p.lead.reads.round && a.Applied >= p.decided()
}
