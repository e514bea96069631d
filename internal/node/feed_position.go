package node

import "paxos/storage"

// feedPosition is what the store remembers of the output, so that a start notices entries that were
// trimmed before any run has written them; see Options.Flush. It belongs to the feed's goroutine. Invariants:
//
//  1. The store knows that the output has begun before the first entry is written.
//  2. All entries below the saved index were written, or skipped with the user's consent.
//  3. The store gets a trim beyond the saved index only after the output has passed it; see outputFirst.
//
// So a start never misses a gap. It reports one that does not exist only if a crash
// has taken the last written entries from the store, and the peers have trimmed these.
type feedPosition struct {
	store  *storage.Store
	flush  func(next uint64) bool // nil: nothing is remembered
	begun  bool
	saved  uint64
	lost   error // why saved could not be read at the start; nil: it could
	broken bool  // the output has lost entries that it was given
}

func newFeedPosition(store *storage.Store, flush func(uint64) bool) feedPosition {
	p := feedPosition{store: store, flush: flush}
	if flush != nil {
		p.saved, p.begun, p.lost = store.Notes.Output()
	}
	return p
}

// begin records that the output begins at an index, unless it has begun before.
func (p *feedPosition) begin(index uint64) error {
	if p.begun || p.flush == nil {
		return nil
	}
	return p.write(index)
}

func (p *feedPosition) write(index uint64) error {
	p.begun = true
	p.saved = index
	return p.store.Notes.SaveOutput(index)
}

// savePoint asks the feed to save its position, once it has delivered all that was gathered before.
type savePoint struct {
	length   uint64    // of the list
	caughtUp bool      // the output begins here, even if the list has no entry for it
	done     chan bool // receives whether the output has written all
}

// save handles a savePoint. next is the index of the next entry to deliver.
func (p *feedPosition) save(at *savePoint, next uint64) error {
	if p.flush != nil && (p.begun || at.caughtUp) {
		p.broken = !p.flush(next)
		reached := min(next, at.length) // Options.From may be beyond the end of the list, where no run has been
		if !p.broken && (!p.begun || reached > p.saved) {
			if err := p.write(reached); err != nil {
				return err
			}
		}
	}
	at.done <- !p.broken
	return nil
}

// addSavePoint gathers a savePoint at the end of a list of the given length.
func (f *feed) addSavePoint(length uint64) (done <-chan bool) {
	at := &savePoint{length: length, caughtUp: f.caughtUp, done: make(chan bool, 1)}
	f.turn = append(f.turn, entryRange{save: at})
	return at.done
}

// awaitSavePoint passes a savePoint to the feed, and reports whether the output has written all before it.
func (f *feed) awaitSavePoint(length uint64) (written bool) {
	saved := f.addSavePoint(length)
	f.bytes += feedBytes // so that flush gathers no more
	f.flush(f.end, f.failure.Done())
	f.scheduler.beforeWait(f.deliverWaiting)
	select {
	case written = <-saved:
	case <-f.end:
	case <-f.failure.Done():
	}
	return written && f.failure.reason() == nil
}

// outputFirst must be called before the store gets a state in which the entries below an index are trimmed.
// It waits until they are written, and the position is saved. A crash would otherwise lose them.
// If it returns false, the store must stay as it is, so that the next run can write them; the process then stops.
func (c *core) outputFirst(trimmed uint64) (written bool) {
	f := c.feed
	if f == nil || c.o.Flush == nil {
		return true
	}
	if f.behind || trimmed <= f.awaited {
		return !f.behind
	}
	f.awaited = c.machine.List.Length()
	written = f.awaitSavePoint(f.awaited)
	if f.behind = !written; f.behind {
		f.wake()
	}
	return written
}

// outputBehind reports, after the feed was closed, whether a last checkpoint would drop entries that were not written.
func (c *core) outputBehind() bool {
	f := c.feed
	return f != nil && (f.behind || f.position.broken && c.machine.FirstKept() > f.awaited)
}
