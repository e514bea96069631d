package client

import (
	"slices"

	"paxos/protocol"
)

// run is a sequence of commands that is, or will be, sent in one Submit.
type run struct {
	first      protocol.Seq
	count      int
	batch      protocol.Batch // of which it is a part; zero: none
	start, end int            // of its block in the arena
	inFlight   int            // bytes of unacknowledged commands up to its end, when it was offered
	firstAt    protocol.Time  // its first transmission
	sentAt     protocol.Time  // its last one
	tries      int
	msg        protocol.Submit // here, so that sending allocates nothing
}

func (r *run) last() protocol.Seq { return r.first + protocol.Seq(r.count) - 1 }

// runs is a ring of the unacknowledged runs, oldest first. The newest ones, as
// many as unsent, were never sent; the last of these may still be extended.
type runs struct {
	ring        []run
	head        int
	len, unsent int
}

// at returns the i-th oldest run.
func (r *runs) at(i int) *run {
	if i += r.head; i >= len(r.ring) {
		i -= len(r.ring)
	}
	return &r.ring[i]
}

// inFlight returns the number of runs in flight; these are the oldest ones.
func (r *runs) inFlight() int { return r.len - r.unsent }

// late returns the index of the first run from the i-th on that was sent at the given time or
// before, or inFlight if there is none. Runs that were just retransmitted may precede late ones.
func (r *runs) late(i int, at protocol.Time) int {
	for i < r.inFlight() && r.at(i).sentAt > at {
		i++
	}
	return i
}

// lastUnsent returns the run that can be extended with more commands, or nil if there is none.
func (r *runs) lastUnsent() *run {
	if r.unsent == 0 {
		return nil
	}
	return r.at(r.len - 1)
}

func (r *runs) push(one run) *run {
	if r.len == len(r.ring) {
		// The window limits the runs, because each has a command.
		r.ring, r.head = slices.Concat(r.ring[r.head:], r.ring[:r.head], make([]run, r.len+1)), 0
	}
	r.len++
	r.unsent++
	slot := r.at(r.len - 1)
	*slot = one
	return slot
}

func (r *runs) pop() {
	r.head++
	if r.head == len(r.ring) {
		r.head = 0
	}
	r.len--
}

// arena is a ring buffer for the blocks of all runs. Each block is contiguous. Bytes from head
// to tail are in use, and wrap around if tail < head. head == tail only if none are in use.
type arena struct {
	size       int
	bytes      []byte // grows up to size: most clients have little in flight
	head, tail int
}

func newArena(size int) arena { return arena{size: size} }

// place reserves n contiguous bytes, directly after the previous ones if possible.
func (a *arena) place(n int) (at int, ok bool) {
	switch {
	case a.tail < a.head:
		ok = a.tail+n < a.head
	case a.tail+n <= a.size:
		ok = true
	case n < a.head:
		a.tail, ok = 0, true
	}
	if !ok {
		return 0, false
	}
	at = a.tail
	if a.tail += n; a.tail > len(a.bytes) {
		grown := make([]byte, min(4*a.tail, a.size))
		copy(grown, a.bytes)
		a.bytes = grown
	}
	return at, true
}

// used returns the size of the part that is in use.
func (a *arena) used() int {
	if a.tail < a.head {
		return a.size - a.head + a.tail
	}
	return a.tail - a.head
}

// free releases the oldest bytes, up to end.
func (a *arena) free(end int) { a.head = end }

// reset releases all bytes.
func (a *arena) reset() { a.head, a.tail = 0, 0 }
