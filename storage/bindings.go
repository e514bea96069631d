package storage

import (
	"fmt"
	"maps"
	"sync"

	"paxos/protocol"
)

// bindings has the store of each acceptor. It never changes, because ids are not reused (rule 10).
type bindings map[protocol.NodeID]protocol.StoreID

// bind adds a binding, unless the acceptor has another store.
func (b bindings) bind(p protocol.StoreBinding) error {
	if old, found := b[p.Acceptor]; found && old != p.Store {
		return fmt.Errorf("rule 10: acceptor %s is bound to stores %s and %s", p.Acceptor, old, p.Store)
	}
	b[p.Acceptor] = p.Store
	return nil
}

// knownPins has the bindings that a store has restored or written since Open.
type knownPins struct {
	mu  sync.Mutex // guards all
	all bindings
}

// open takes the bindings that were restored.
func (k *knownPins) open(restored bindings) { k.all = restored }

// check returns an error if pins contradict each other, or a known one.
func (k *knownPins) check(pins []protocol.StoreBinding) error {
	if len(pins) == 0 {
		return nil
	}
	k.mu.Lock()
	with := maps.Clone(k.all)
	k.mu.Unlock()
	for _, p := range pins {
		if err := with.bind(p); err != nil {
			return err
		}
	}
	return nil
}

// add records pins that have passed check, and are durable.
func (k *knownPins) add(pins []protocol.StoreBinding) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, p := range pins {
		k.all[p.Acceptor] = p.Store
	}
}
