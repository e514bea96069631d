package node

import "paxos/storage"

// feedPosition is what the store remembers of the output, so that a start notices
// entries that were trimmed before any run has written them; see Options.Flush.
//
// Invariant: the output has begun only if the store says so, and all entries below the saved
// index were written, or skipped with the user's consent. After a crash, the output may be ahead of that
// index. A start may therefore report a gap that does not exist, but never misses one.
type feedPosition struct {
	store *storage.Store
	flush func() bool // nil: nothing is remembered
	begun bool
	saved uint64
}

func newFeedPosition(store *storage.Store, flush func() bool) feedPosition {
	p := feedPosition{store: store, flush: flush}
	if flush != nil {
		p.saved, p.begun = store.Output()
	}
	return p
}

// begin must be called before the entry at an index is written.
func (p *feedPosition) begin(index uint64) error {
	if p.begun || p.flush == nil {
		return nil
	}
	return p.save(index)
}

// advance saves the index that the output has reached, once the first retained entry is closer to the
// saved index than that one is. So a steady policy never passes the saved index, and saves are rare.
func (p *feedPosition) advance(reached, first uint64) error {
	if !p.begun || first == 0 || reached <= p.saved || 2*p.saved >= first+reached || !p.flush() {
		return nil
	}
	return p.save(reached)
}

func (p *feedPosition) save(index uint64) error {
	p.begun = true
	p.saved = index
	return p.store.SaveOutput(index)
}
