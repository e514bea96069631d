package proposer

import "paxos/protocol"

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
	budget := 0
	timeout := l.timeout(p.cfg, 1)
	tail := max(l.first, l.lastSettled+1)
	stuck := now.Sub(l.progressAt) >= p.cfg.RetransmitMax
	for i := l.first; i < l.next; i++ {
		s := l.slot(i)
		due := s.dueAt
		if i >= tail {
			due = max(due, l.settledAt.Add(timeout))
		}
		switch {
		case s.settled:
		case due > now:
			l.arm(due)
		case i >= tail && i+tailProbes < l.next && !(stuck && i == l.first):
			l.arm(now.Add(timeout))
		case budget > 0 && budget+s.cost > l.congestion:
			l.arm(now.Add(p.cfg.RetransmitMin / 4)) // the rest after a short pause
			return
		default:
			l.lost(now, p.cfg)
			budget += s.cost
			p.stats.Retransmitted++
			p.sendAccept(now, i, out)
		}
	}
}
