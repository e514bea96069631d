package protocol

import (
	"cmp"
	"slices"
)

// StoreBindings records which store each acceptor votes from, as known to one process (rule 10). All cores
// of a process share one table, so that their bindings cannot differ. The zero value is an empty table.
type StoreBindings struct{ list []StoreBinding }

// BindingState is the result of Learn.
type BindingState int

// The results of Learn.
const (
	BindingKnown       BindingState = iota // already bound to this store
	BindingNew                             // newly bound; the caller must make the StoreBound record durable
	BindingContradicts                     // bound to another store, which does not change
)

// NewStoreBindings returns a table of restored bindings. If an acceptor has several, the first one is kept.
func NewStoreBindings(restored []StoreBinding) *StoreBindings {
	return new(StoreBindings).With(restored)
}

// With adds restored bindings to p, and returns it. If p is nil, it returns a new table.
func (p *StoreBindings) With(restored []StoreBinding) *StoreBindings {
	if p == nil {
		p = new(StoreBindings)
	}
	for _, binding := range restored {
		p.Learn(binding)
	}
	return p
}

// Learn binds an acceptor to a store unless it is already bound. The table holds
// MaxAcceptors bindings; any further binding contradicts, because no membership is larger.
func (p *StoreBindings) Learn(binding StoreBinding) BindingState {
	at, found := p.find(binding.Acceptor)
	switch {
	case found && p.list[at].Store == binding.Store:
		return BindingKnown
	case found || len(p.list) == MaxAcceptors:
		return BindingContradicts
	}
	p.list = slices.Insert(slices.Clone(p.list), at, binding) // copied: messages share it
	return BindingNew
}

// Adopt is Learn for a binding that must become durable if it is new. It
// reports whether the binding agrees with the table.
func (p *StoreBindings) Adopt(binding StoreBinding, out *Output) bool {
	state := p.Learn(binding)
	if state == BindingNew {
		out.Records = append(out.Records, &StoreBound{Pin: binding})
	}
	return state != BindingContradicts
}

// Store returns the store that an acceptor is bound to, or 0 if it is not bound.
func (p *StoreBindings) Store(id NodeID) StoreID {
	if at, found := p.find(id); found {
		return p.list[at].Store
	}
	return 0
}

// Drop removes the bindings of acceptors that are permanently gone. Their ids are never reused,
// so their votes can never count again. Otherwise the table would eventually be full.
func (p *StoreBindings) Drop(gone func(NodeID) bool) {
	p.list = slices.DeleteFunc(slices.Clone(p.list), func(binding StoreBinding) bool { return gone(binding.Acceptor) })
}

// List returns the bindings in ascending order of acceptor. The slice is never modified.
func (p *StoreBindings) List() []StoreBinding { return p.list }

func (p *StoreBindings) find(id NodeID) (at int, found bool) {
	return slices.BinarySearchFunc(p.list, id, func(q StoreBinding, id NodeID) int {
		return cmp.Compare(q.Acceptor, id)
	})
}
