package scratch

import "paxos/protocol"

// Ring is an array in which instance i is at i modulo the length, a power of two. It does not
// know which instances it holds: the owner empties the slots that it no longer needs.
type Ring[T any] struct {
	Slots []T // in no useful order
}

// At returns the slot of instance i.
func (r *Ring[T]) At(i protocol.Instance) *T { return &r.Slots[int(i)&(len(r.Slots)-1)] }

// Cover makes the ring hold the instances from first to last at the same time, and at least least
// instances. No slot below first may be in use.
func (r *Ring[T]) Cover(first, last protocol.Instance, least int) {
	if last-first < protocol.Instance(len(r.Slots)) {
		return
	}
	size := max(len(r.Slots), 1)
	for size < least || last-first >= protocol.Instance(size) {
		size *= 2
	}
	old := *r
	r.Slots = make([]T, size)
	for i := range protocol.Instance(len(old.Slots)) {
		*r.At(first + i) = *old.At(first + i)
	}
}
