package proposer

import (
	"slices"

	"paxos/protocol"
)

// bindings records which store each acceptor's votes come from (rule 10). The first store that is
// seen under an acceptor's name is bound, durably. Every other one is a mismatched store.
//
// When must a binding be durable? A promise is evidence: if a quorum reports no vote for an
// instance, it may become a no-op. A promise therefore counts only if its acceptor was bound
// before the Prepare of its ballot was handed out. The Prepare waits for all earlier records,
// and so for the binding (phase1.bound). This costs nothing, because every acceptor that answers
// the PreVote is bound by that answer. Counting Accepted needs no such wait: whether a value is
// chosen does not depend on this proposer's count, and the other receivers have their own bindings.
//
// Which acceptor may be stopped? A binding may be wrong: if a wiped acceptor was the first
// to contact a new proposer, that proposer has bound the new store, and considers the
// true acceptor's store mismatched. A binding alone therefore stops no acceptor.
//
//   - Only a proposer that leads, or catches up, sends a StoreMismatch. It holds the promises
//     of a majority, and with them their bindings. Each member of that majority that was ever in
//     a quorum with an acceptor has bound its store, because the bindings of a quorum came with
//     the Prepare. A wrong binding of this proposer was therefore contradicted by then, unless no
//     member of that majority was ever in a quorum with the true acceptor.
//   - If a promise contradicts a binding of this proposer, the acceptor is disputed: it is unknown
//     here which of its stores is the mismatched one. Neither counts, neither is stopped, and the
//     binding is no longer sent to others, because a Heartbeat with it would stop the other store.
//
// A new store among proposers that know its predecessor is therefore stopped by the first
// one that leads. A new proposer that has bound the new store works without that acceptor.
type bindings struct {
	all         protocol.Quorum // acceptors whose stores are checked
	reportEvery protocol.Time   // interval between two StoreMismatch messages about one acceptor
	table       bindingTable
	disputed    protocol.Tally  // acceptors with contradictory bindings, which do not count
	reportedAt  []protocol.Time // by member index: when the last StoreMismatch was sent; 0: never
	mismatches  uint64
}

// bindingTable is the process's table of bindings, without those that other processes must not see.
type bindingTable struct {
	*protocol.StoreBindings
	withheld []protocol.NodeID // the disputed acceptors
}

// withhold hides the bindings of the disputed acceptors from other processes.
func (t *bindingTable) withhold(all protocol.Quorum, disputed protocol.Tally) {
	t.withheld = nil
	for _, id := range all.Members() {
		if all.Has(disputed, id) {
			t.withheld = append(t.withheld, id)
		}
	}
}

// List returns the bindings that other processes may see. The slice is never modified.
func (t *bindingTable) List() []protocol.StoreBinding {
	if len(t.withheld) == 0 {
		return t.StoreBindings.List()
	}
	return slices.DeleteFunc(slices.Clone(t.StoreBindings.List()), func(binding protocol.StoreBinding) bool {
		return slices.Contains(t.withheld, binding.Acceptor)
	})
}

func newBindings(cfg Config, restored Restored) bindings {
	return bindings{
		all:         cfg.Quorum,
		reportEvery: protocol.Time(cfg.mismatchEvery),
		table:       bindingTable{StoreBindings: cfg.Pins.With(restored.Pins)},
		reportedAt:  make([]protocol.Time, cfg.Quorum.Size()),
	}
}

// known returns the acceptors that are bound and not disputed.
func (p *bindings) known() (t protocol.Tally) {
	for _, binding := range p.table.List() {
		t = p.all.Add(t, binding.Acceptor)
	}
	return t
}

// check reports whether a message comes from the bound store of an acceptor that is not
// disputed. It binds the store of an acceptor without a binding. If this proposer is elected, which
// means that it leads or catches up to do so, it reports a mismatched store to the acceptors.
func (p *bindings) check(now protocol.Time, elected bool, from protocol.Sender, out *protocol.Output) bool {
	index := p.all.Index(from.ID)
	if index < 0 || from.Store == 0 || !from.Role.Votes() {
		return false
	}
	disputed := p.all.Has(p.disputed, from.ID)
	if p.learnBinding(protocol.StoreBinding{Acceptor: from.ID, Store: from.Store}, out) {
		return !disputed
	}
	p.mismatches++
	if elected && !disputed {
		p.reportMismatch(now, index, protocol.StoreMismatch{Acceptor: from.ID, Store: from.Store, Pinned: p.table.Store(from.ID)}, out)
	}
	return false
}

// learnBinding binds an acceptor that has no binding yet, durably,
// and reports whether the binding agrees with the table.
func (p *bindings) learnBinding(binding protocol.StoreBinding, out *protocol.Output) bool {
	state := p.table.Learn(binding)
	if state == protocol.BindingNew {
		out.Persist([]protocol.Record{&protocol.StoreBound{Pin: binding}})
	}
	return state != protocol.BindingContradicts
}

// learn compares an acceptor's bindings with those of this proposer, and adopts the
// missing ones: a store that another process has seen counts as seen. If two bindings
// contradict each other, two stores have used one name, and neither can be counted.
func (p *bindings) learn(list []protocol.StoreBinding, out *protocol.Output) {
	for _, theirs := range list {
		if p.all.Contains(theirs.Acceptor) && !p.learnBinding(theirs, out) {
			p.disputed = p.all.Add(p.disputed, theirs.Acceptor)
			p.table.withhold(p.all, p.disputed)
		}
	}
}

// reportMismatch sends a StoreMismatch to the acceptors, at most once per reportEvery.
func (p *bindings) reportMismatch(now protocol.Time, index int, s protocol.StoreMismatch, out *protocol.Output) {
	if p.reportedAt[index] != 0 && now < p.reportedAt[index]+p.reportEvery {
		return
	}
	p.reportedAt[index] = max(now, 1)
	out.Send(protocol.GroupAcceptors, &s)
}

func (p *bindings) configure(from, to *protocol.Membership) {
	p.all = to.All()
	p.disputed = to.Carry(p.disputed, from)
	p.reportedAt = rearrange(p.reportedAt, from, to, 0)
	p.table.withhold(p.all, p.disputed)
}
