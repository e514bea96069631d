package proposer

import "paxos/protocol"

// The voters are part of the applied state, and a change that
// is applied at instance i governs from i+Alpha on (rule 13). Therefore
//
//   - phase 1 needs a majority of every configuration that
//     governs an instance above the highest trim point;
//   - a value is proposed for an instance only if it is at most Alpha above what is applied
//     here, so that its voters are known, and if a majority of them has promised the ballot;
//   - the value counts as accepted when a majority of them has accepted it.
//
// When a change is applied, the leader continues in its ballot as far as its promises reach,
// and learns the new voters' stores from their first messages. As soon as it knows enough of
// them to get their promises, it runs phase 1 again. It fills the instances before the change
// takes effect with no-ops if there are no commands. When a majority of the new voters has
// reported that its durable checkpoints contain what the old voters decided, the leader
// proposes to settle the change, and the old configuration is forgotten. A list server that
// is being removed may lead until then, and hands over when it applies the settlement.

// Configure sets the voters in the applied state. It must be called at the start, and
// after each change, before Applied is called with the instance (or the fetched checkpoint)
// that changed them. Without any call, the Quorum of the Config votes permanently.
//
// A promise counts as long as its acceptor remains a voter without interruption. A proposer that is
// catching up, or has skipped a change, may have missed an interruption, so its promises no longer count.
func (p *Proposer) Configure(now protocol.Time, m protocol.Membership) {
	before := p.members
	p.members = m
	p.election.granted = m.Carry(p.election.granted, &before)
	p.bindings.configure(&before, &m)
	p.lead.configure(now, &before, &m)
	if p.state == catchingUp || m.Epoch() > before.Epoch()+1 {
		p.lead.quorum = 0
	}
	p.restartReads()
	if p.state == preVoting && !p.mayLead() || p.state == preparing {
		p.standBy(now, 0) // the new voters must be asked too
	}
}

// reelectForNewVoters runs phase 1 again, in a new ballot, if a change of the membership
// added voters that this leadership has no promises of. Until it knows the stores of enough
// new voters, the leader continues as far as its promises reach. A leader that is no longer a
// voter hands over. The result reports whether it did either.
func (p *Proposer) reelectForNewVoters(now protocol.Time, out *protocol.Output) bool {
	above := p.lead.next - 1
	switch {
	case !p.mayLead():
		return p.TransferLeadership(now, 0, out)
	case p.members.Covers(p.promisers(), above) || !p.members.Covers(p.reachable(now), above):
		return false
	}
	p.runForLeader(now, out)
	return true
}

// reachable returns the acceptors whose promises would arrive and count, because they
// have answered recently and their stores are known. A candidate needs a majority of
// them: an acceptor that has crashed promises nothing, even if its store is known.
func (p *Proposer) reachable(now protocol.Time) protocol.Tally {
	return p.heard(now) & p.bindings.known()
}

// onReconfigure accepts a membership change, one at a time.
func (p *Proposer) onReconfigure(c *protocol.Change) {
	l := &p.lead
	if !p.admitting() || l.change != nil || p.members.Changing() || c.Epoch != p.members.Epoch() {
		return
	}
	v := protocol.Value(nil).AppendChange(c)
	// Within a list server, the message was not decoded, and therefore not checked.
	if c.Settle || c.Check() != nil {
		return
	}
	if len(v) > p.cfg.ValueBytes {
		p.tooLong++
		return
	}
	l.change = v
}

// proposeChanges proposes the values of a membership change: the change
// itself, as a separate value; then no-ops, if there are no commands,
// up to the instance from which it governs; and finally its settlement.
func (p *Proposer) proposeChanges(now protocol.Time, out *protocol.Output) {
	l := &p.lead
	if !p.admitting() || l.next <= l.recoverEnd {
		return
	}
	if l.change != nil && l.changeAt == 0 && p.canPropose(acceptCost(l.change)) {
		l.changeAt = l.next
		p.propose(now, l.change, out)
	}
	if !p.members.Changing() {
		return
	}
	from := p.members.Latest().From
	for l.next < from && !p.hasCommands() && p.canPropose(acceptCost(nil)) {
		p.stats.Fills++
		p.propose(now, nil, out)
	}
	settle := protocol.Value(nil).AppendChange(&protocol.Change{Epoch: p.members.Epoch(), Settle: true})
	if l.next >= from && !l.settling && p.maySettle() && p.canPropose(acceptCost(settle)) {
		l.settling = true
		p.propose(now, settle, out)
	}
}

// maySettle reports whether the old configuration can be forgotten: the
// durable checkpoints of a majority of the latest one contain everything that
// the old one decided. From then on, no phase 1 needs the old configuration.
func (p *Proposer) maySettle() bool {
	var t protocol.Tally
	for index, id := range p.members.All().Members() {
		if p.lead.acceptors[index].trim+1 >= p.members.Latest().From {
			t = p.members.Add(t, id)
		}
	}
	return p.members.Settles(t &^ p.bindings.disputed)
}
