package repair

import (
	"slices"
	"sync"

	"paxos/internal/folder/diskread"
	"paxos/protocol"
	"paxos/storage"
)

// Queue holds the damaged parts of a store. The zero value is empty. It is safe for concurrent use.
type Queue struct {
	mu      sync.Mutex
	entries []*entry
	repairs uint64
}

// entry is a damaged part. Queue.mu guards its fields; the Damage never changes.
type entry struct {
	*storage.Damage
	structure bool          // this Damage or a later one of the part has Structure
	garbled   bool          // one of these was not a bad block, so another read cannot help
	rounds    int           // that have failed
	retryAt   protocol.Time // when the next one may begin
	alone     bool          // the last round had no peer to ask
	awaited   bool          // a reader waits for it
	settled   chan struct{} // closed when it is repaired, or readers should not wait for that
}

const (
	// maxEntries bounds the queue (rule 8). A later pass of the scrubber finds further parts again.
	maxEntries = 4096
	// patientRounds is the number of rounds for which readers wait. The first
	// may fail only because a peer has yet to write the chunk to its checkpoint.
	patientRounds = 4
)

// Add adds a part, and reports whether it is new.
func (q *Queue) Add(d *storage.Damage) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	e := q.find(d.Part)
	isNew := e == nil
	if isNew {
		if len(q.entries) == maxEntries {
			return false
		}
		e = &entry{Damage: d, settled: make(chan struct{})}
		q.entries = append(q.entries, e)
	}
	if d.Structure {
		e.structure = true
		e.garbled = e.garbled || !diskread.IsBadBlock(d)
		e.settle()
	}
	return isNew
}

func (q *Queue) find(p storage.Part) *entry {
	if i := slices.IndexFunc(q.entries, func(e *entry) bool { return e.Part == p }); i >= 0 {
		return q.entries[i]
	}
	return nil
}

// Await moves a part to the front. It returns a channel that is closed when the
// part is repaired or no copy was found in time, or nil if the part is not in the queue.
func (q *Queue) Await(p storage.Part) <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	e := q.find(p)
	if e == nil {
		return nil
	}
	e.awaited = true
	return e.settled
}

// Has reports whether a part is in the queue.
func (q *Queue) Has(p storage.Part) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.find(p) != nil
}

// Hopeless reports whether only an operator can repair a part.
func (q *Queue) Hopeless(p storage.Part) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	e := q.find(p)
	return e != nil && e.hopeless()
}

// hopeless leaves a bad block in the structure a few rounds to return, because a rebuild may follow.
func (e *entry) hopeless() bool {
	return e.garbled || e.structure && e.rounds >= patientRounds || e.alone
}

// writable reports whether a copy of the part could be written.
func (q *Queue) writable(e *entry) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return !e.structure
}

// State describes a Queue.
type State struct {
	Damaged int    // parts in the queue
	Repairs uint64 // since the start
	// Stuck is a part for which readers have stopped waiting, or nil; one that is Hopeless if there is any.
	Stuck    *storage.Damage
	Hopeless bool
}

// State returns the current state.
func (q *Queue) State() State {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := State{Damaged: len(q.entries), Repairs: q.repairs}
	for _, e := range q.entries {
		if e.hopeless() && !s.Hopeless || e.rounds >= patientRounds && s.Stuck == nil {
			s.Stuck, s.Hopeless = e.Damage, e.hopeless()
		}
	}
	return s
}

// next returns the entry whose round is due first, and when; nil if there is none. New
// entries are due at once, and of these the ones that readers wait for come first.
func (q *Queue) next() (first *entry, at protocol.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, e := range q.entries {
		if !e.garbled && (first == nil || e.retryAt < at || e.retryAt == at && e.awaited && !first.awaited) {
			first, at = e, e.retryAt
		}
	}
	return first, at
}

// failed records a round without success.
func (q *Queue) failed(e *entry, retryAt protocol.Time, alone bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	e.rounds, e.retryAt, e.alone = e.rounds+1, retryAt, alone
	if alone || e.rounds >= patientRounds {
		e.settle()
	}
}

// remove removes a part that the store has no need of any more, or has again.
func (q *Queue) remove(e *entry) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.entries = slices.DeleteFunc(q.entries, func(x *entry) bool { return x == e })
	q.repairs++
	e.settle()
}

func (e *entry) settle() {
	select {
	case <-e.settled:
	default:
		close(e.settled)
	}
}
