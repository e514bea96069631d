package proposer

import "paxos/protocol"

// onRetain accepts a command that trims the list, also while a disk is nearly full: it is the way out.
// Such commands are few, and their senders repeat them, so they need no queue beyond one value.
func (p *Proposer) onRetain(c *protocol.Retain) {
	if v := p.lead.retains.AppendRetain(c); p.admitting() && len(v) <= p.cfg.ValueBytes {
		p.lead.retains = v
	}
}

// proposeRetains proposes them in a value of their own. It comes
// before the clients' commands, which could otherwise always fill the window.
func (p *Proposer) proposeRetains(now protocol.Time, out *protocol.Output) {
	l := &p.lead
	if len(l.retains) > 0 && p.admitting() && l.next > l.recoverEnd && p.canPropose(acceptCost(l.retains)) {
		p.propose(now, l.retains, out)
		l.retains = nil
	}
}
