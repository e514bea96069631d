package admission

import (
	"fmt"
	"math/bits"
	"slices"

	"paxos/protocol"
)

// queue holds admitted commands until the window has space: first in, first out.
type queue struct {
	entries []entry
	head    int
	size    int // size of all entries when packed into values, in bytes
}

// entry is a run of commands, or the opening of a session if the run is empty.
type entry struct {
	run   protocol.Run
	nonce protocol.Nonce
}

const openSize = 1 + len(protocol.Nonce{})

// itemSize returns the size of the entry in a value.
func (e *entry) itemSize() int {
	if e.run.Count == 0 {
		return openSize
	}
	batch := 0
	if e.run.Atomic() {
		batch = protocol.BatchOverhead // at most
	}
	return batch + 1 + uvarintLen(uint64(e.run.Session)) + uvarintLen(uint64(e.run.First)) +
		uvarintLen(uint64(e.run.Count)) + uvarintLen(uint64(len(e.run.Block))) + len(e.run.Block)
}

func uvarintLen(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }

func (q *queue) push(e entry) {
	q.size += e.itemSize()
	q.entries = append(q.entries, e)
}

func (q *queue) pop() {
	q.size -= q.entries[q.head].itemSize()
	q.entries[q.head] = entry{} // release its datagram
	q.head++
	switch {
	case q.head == len(q.entries):
		q.entries, q.head = q.entries[:0], 0
	case q.head >= 1024 && 2*q.head >= len(q.entries):
		n := copy(q.entries, q.entries[q.head:])
		clear(q.entries[n:])
		q.entries, q.head = q.entries[:n], 0
	}
}

// remove removes a session's runs, which is rare.
func (q *queue) remove(id protocol.SessionID, removed func(protocol.Run)) {
	q.entries = slices.DeleteFunc(slices.Delete(q.entries, 0, q.head), func(e entry) bool {
		if e.run.Session != id || e.run.Count == 0 {
			return false
		}
		q.size -= e.itemSize()
		removed(e.run)
		return true
	})
	q.head = 0
}

// QueuedBytes returns the size of all queued commands and openings
// when packed into values. It is 0 if the queue is empty.
func (a *Admission) QueuedBytes() int { return a.queue.size }

// Pack moves as much of the queue as fits into one value, but
// at least one command. Each block is copied only once, here.
// No further run is added to a value of enough bytes.
func (a *Admission) Pack(enough int) (v protocol.Value, commands int) {
	q, limit := &a.queue, a.valueBytes
	v = make(protocol.Value, 0, min(limit, q.size))
	for applied := 0; q.head < len(q.entries) && len(v) < enough; {
		e := &q.entries[q.head]
		room := limit - len(v)
		// The last part of a batch gives all of its commands their results.
		results := e.run.Count
		if e.run.Atomic() && e.run.Last() == e.run.Batch.Last() {
			results = e.run.Batch.Count
		}
		switch {
		case a.ForServers && applied > 0 && applied+results > protocol.SessionWindow, e.run.Atomic() && e.itemSize() > room:
			return v, commands
		case e.itemSize() <= room && e.run.Count == 0:
			v = v.AppendOpen(e.nonce)
			q.pop()
		case e.itemSize() <= room:
			v = v.AppendRun(e.run)
			commands, applied = commands+e.run.Count, applied+results
			a.release(e.run)
			q.pop()
		default:
			return a.packPart(v, commands, room)
		}
	}
	return v, commands
}

// packPart fills a value with a part of the run at the head of the
// queue. A run is not split for less than an eighth of a value, nor if it nearly fills a value of
// its own: all such runs after it would be split too, and their parts need checksums of their own.
func (a *Admission) packPart(v protocol.Value, commands, room int) (protocol.Value, int) {
	q := &a.queue
	e := &q.entries[q.head]
	eighth := a.valueBytes / 8
	fillsOne := e.itemSize() <= a.valueBytes && e.itemSize() > a.valueBytes-eighth
	if len(v) > 0 && (e.run.Count == 0 || room < eighth || fillsOne) {
		return v, commands
	}
	part, rest := e.run.Split(room - protocol.ItemOverhead)
	if len(part.Block) > room-protocol.ItemOverhead {
		if len(v) == 0 {
			panic(fmt.Sprintf("admission: a command of %d bytes was admitted, values have %d", len(part.Block), a.valueBytes))
		}
		return v, commands
	}
	v = v.AppendRun(part)
	if rest.Count == 0 {
		a.release(part)
		q.pop()
	} else {
		a.queued -= len(part.Block)
		q.size -= e.itemSize()
		e.run = rest
		q.size += e.itemSize()
	}
	return v, commands + part.Count
}
