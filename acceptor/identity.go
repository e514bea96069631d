package acceptor

import (
	"errors"
	"fmt"
	"slices"

	"paxos/internal/core/control"
	"paxos/protocol"
)

// An acceptor whose store was wiped or swapped has lost its promises. So every process
// durably records which store each acceptor uses (rule 10). That does not show a copy, which
// has the same id; see protocol.Progress.
//
// Acceptors learn each other's stores from the proposers, and report them
// in their Promises: a proposer that knows only the new store of a wiped acceptor learns
// from the other acceptors that it is new.
//
// A binding may be wrong: a process that was new when a wiped acceptor first contacted it has
// bound the new store, and must not stop the original one. So a binding alone stops no
// acceptor. An acceptor that receives a binding of its own name to another store
//
//   - in a Prepare, ignores the message: a candidate holds no promises yet, and without a
//     promise from this acceptor it does no harm;
//   - in a Heartbeat or a StoreMismatch, stops: a leader holds promises from a majority, each
//     with its acceptor's bindings, and none of them contradicted the leader's. Any of these
//     acceptors that had promised a ballot whose quorum included this store would have
//     contradicted them, because a Prepare carries the bindings of its quorum.
//
// An acceptor votes only in a ballot whose owner has confirmed in a Heartbeat that it knows the
// acceptor by its current store (mayVoteIn). That owner leads, and no promise that it holds
// contradicts the binding. It would not be enough that the store has promised the ballot, or that
// the owner has not objected to the store. A candidate may learn only from the promises that the
// store is new. It then neither counts the store nor spreads a binding of it. But a new learner, or
// the learner in the wiped acceptor's own process, would count the vote, and treat a value as
// decided that is not.
//
// An acceptor cannot know whether its own bindings or a candidate's are wrong. If they contradict each
// other, it keeps its own and reports them instead of a promise. The candidate then counts neither
// store, and asks again without the binding. So wiped stores elect no leader while they reach it.

// ErrStoreMismatch is reported by an acceptor whose store is not the
// one that its name is bound to (rule 10). It must not vote.
var ErrStoreMismatch = errors.New("not the store that votes under this name")

// restoreBindings adds the acceptor's own binding and the restored ones to the process's table,
// or to a new one. The own binding needs no record, because the store itself proves it.
func (a *Acceptor) restoreBindings(list []protocol.StoreBinding) error {
	self := a.cfg.Self
	if a.bindings = a.cfg.Pins; a.bindings == nil {
		a.bindings = new(protocol.StoreBindings)
	}
	own := protocol.StoreBinding{Acceptor: self.ID, Store: self.Store}
	for _, binding := range append([]protocol.StoreBinding{own}, list...) {
		if a.bindings.Learn(binding) == protocol.BindingContradicts {
			return fmt.Errorf("acceptor %d: its store %s remembers acceptor %d on store %s and on store %s",
				self.ID, self.Store, binding.Acceptor, binding.Store, a.bindings.Store(binding.Acceptor))
		}
	}
	return nil
}

// boundElsewhere returns the store that a proposer's
// bindings have for this acceptor, if it is another one.
func (a *Acceptor) boundElsewhere(list []protocol.StoreBinding) (store protocol.StoreID, elsewhere bool) {
	for _, binding := range list {
		if binding.Acceptor == a.cfg.Self.ID && binding.Store != a.cfg.Self.Store {
			return binding.Store, true
		}
	}
	return 0, false
}

// contradicts reports whether a candidate's own store, or one in its bindings, is not the one that is bound here.
func (a *Acceptor) contradicts(from protocol.Sender, list []protocol.StoreBinding) bool {
	differs := func(binding protocol.StoreBinding) bool {
		bound := a.bindings.Store(binding.Acceptor)
		return bound != 0 && bound != binding.Store
	}
	return from.Role.Votes() && differs(protocol.StoreBinding{Acceptor: from.ID, Store: from.Store}) || slices.ContainsFunc(list, differs)
}

// sendBindings reports the bindings instead of a promise.
func (a *Acceptor) sendBindings(to protocol.Peer, out *protocol.Output) {
	out.Persist(nil, reply(to, control.Bindings{Promised: a.promised, Stores: a.bindings.List()}.Encode()))
}

// learnBindings adds a proposer's new bindings. It skips those of removed acceptors: a proposer
// that has not learned of the removal must not restore a binding that was dropped.
func (a *Acceptor) learnBindings(list []protocol.StoreBinding, out *protocol.Output) {
	for _, binding := range list {
		if !a.gone(binding.Acceptor) && !a.bindings.Adopt(binding, out) {
			a.stats.PinConflicts++
		}
	}
}

// onStoreMismatch stops this acceptor if a process that may lead
// has found that its votes are bound to another store.
func (a *Acceptor) onStoreMismatch(from protocol.Sender, m *protocol.StoreMismatch, out *protocol.Output) {
	leads := from.Role == protocol.RoleProposer || from.Role == protocol.RoleServer
	if leads && m.Acceptor == a.cfg.Self.ID && m.Store == a.cfg.Self.Store {
		a.fail(a.storeMismatchError(from, m.Pinned), out)
	}
}

func (a *Acceptor) storeMismatchError(from protocol.Sender, bound protocol.StoreID) error {
	return fmt.Errorf("%w: acceptor %d stands on store %s, but %s %d knows acceptor %d by its store %s: "+
		"this data folder was wiped, copied or swapped, and its votes do not count. "+
		"Restore the data folder with store %s, or replace the acceptor by a new one. "+
		"If a second cluster shares this network, give each its own name",
		ErrStoreMismatch, a.cfg.Self.ID, a.cfg.Self.Store, from.Role, from.ID, a.cfg.Self.ID, bound, bound)
}
