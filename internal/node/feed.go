package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/folder/diskread"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// feed passes the list's entries to Options.Entries, in order and each
// once, from its own goroutine. If the reader is slow, the event loop waits
// for it: no other process depends on a learner, and it catches up later.
type feed struct {
	store       *storage.Store
	wake        func()
	failure     *failure
	entries     func(first uint64, count int, block []byte) error
	log         hclog.Logger
	allowGap    bool
	begun       bool // entries were delivered, or the caller has some from before
	position    feedPosition
	next        uint64        // index of the next entry to hand out
	delivered   atomic.Uint64 // next, for other goroutines
	jobs        chan []entryRange
	done        chan struct{}
	turn        []entryRange    // entries gathered by the loop
	caughtUp    bool            // the loop has once had all that a leader reported
	awaited     uint64          // the store may drop the entries below this index
	behind      bool            // outputFirst has failed
	end         <-chan struct{} // closed when the process must stop
	bytes       int             // size of turn
	loopWaiting atomic.Bool     // the loop has entries that it could not pass on
	damage      error           // at which the reader has stopped, until a view gets past it
	failed      error           // that has ended the feed
	scheduler   scheduler
}

// entryRange is a range of consecutive entries: count entries in block,
// from index first on, or, if view is set, all entries of a restored list from first on.
// If save is set, it has no entries.
type entryRange struct {
	view  *list.View
	hold  *storage.Hold // of the view's chunks
	first uint64
	count int
	block []byte
	save  *savePoint
}

const (
	feedDepth = 2       // gathered turns that may wait for the reader
	feedBytes = 1 << 20 // approximate size of the entries in one turn
	// rangeCost is the memory that an entryRange takes in addition to its
	// block: the struct, and the rest of the datagram that contains the block.
	rangeCost = 256
)

func newFeed(store *storage.Store, fail *failure, o Options) *feed {
	return &feed{
		store: store, wake: o.Transport.Wake, failure: fail, entries: o.Entries, next: o.From, log: o.Log, allowGap: o.AllowGap, begun: o.From > 0 || o.FromZero,
		position: newFeedPosition(store, o.Flush),
		jobs:     make(chan []entryRange, feedDepth), done: make(chan struct{}), scheduler: o.environment.scheduler,
	}
}

// feeding is the loop's side of the feed.
type feeding struct {
	passive
	*core
}

func (f feeding) start(protocol.Time) {
	f.feed.turn = nil // the whole list includes the entries that the start has replayed
	f.feed.bytes = 0
	f.feed.awaited = f.machine.FirstKept()
	f.refeed()
}

func (f feeding) endTurn(ctx context.Context, _ protocol.Time) error {
	f.feed.end = ctx.Done()
	if f.feed.behind {
		return cmp.Or(f.failure.reason(), errFinished) // a failure may have ended the wait
	}
	if decided, heard := f.machine.LeaderDecided(); heard && !f.feed.caughtUp && f.machine.List.Applied() >= decided {
		f.feed.caughtUp = true
		f.feed.addSavePoint(f.machine.List.Length())
	}
	f.feed.flush(ctx.Done(), f.failure.Done())
	return nil
}

func (f feeding) stop() { f.feed.addSavePoint(f.machine.List.Length()) }

// restored adds the entries of a list that was restored from a head. The store has them from index first on.
func (f *feed) restored(l *list.State, first uint64) {
	view := l.View()
	f.turn = append(f.turn, entryRange{view: &view, hold: f.store.DB.Hold(), first: first})
	f.addSavePoint(l.Length()) // a gap that the user accepts is accepted for good
}

// appended adds entries that were just applied.
func (f *feed) appended(first uint64, count int, block []byte) {
	f.turn = append(f.turn, entryRange{first: first, count: count, block: block})
	f.bytes += len(block) + rangeCost
}

// flush passes on the gathered entries. While the reader is slow, it gathers up to
// feedBytes. Then the loop waits for the reader, the end of the process, or a failure.
func (f *feed) flush(end <-chan struct{}, dead <-chan struct{}) {
	if len(f.turn) == 0 {
		return
	}
	if f.bytes >= feedBytes {
		f.scheduler.beforeWait(f.deliverWaiting)
	}
	f.loopWaiting.Store(true) // from here on the reader wakes the loop
	select {
	case f.jobs <- f.turn:
		f.turn, f.bytes = nil, 0
		f.loopWaiting.Store(false)
		return
	default:
	}
	if f.bytes < feedBytes {
		return
	}
	select {
	case f.jobs <- f.turn:
		f.turn, f.bytes = nil, 0
	case <-end:
	case <-dead:
	case <-f.done:
	}
}

// feedCloseTimeout is how long a shutdown waits for a blocked reader. A test shortens it.
var feedCloseTimeout = 5 * time.Second

// close passes on the gathered entries and ends the feed.
// It abandons a blocked reader together with its goroutine.
func (f *feed) close() error {
	f.scheduler.beforeWait(f.deliverWaiting)
	patience := time.After(feedCloseTimeout)
	if len(f.turn) > 0 {
		select {
		case f.jobs <- f.turn:
		case <-f.done:
		case <-patience:
			return f.stuck()
		}
	}
	close(f.jobs)
	f.scheduler.beforeWait(f.run)
	select {
	case <-f.done:
		return cmp.Or(f.failed, f.damage) // the loop may have ended before it saw the failure
	case <-patience:
		return f.stuck()
	}
}

func (f *feed) stuck() error {
	return fmt.Errorf("the output's reader stopped reading at entry %d", f.delivered.Load())
}

// run passes on entries until the feed is closed or the reader fails.
func (f *feed) run() {
	defer close(f.done)
	for turn := range f.jobs {
		if !f.deliverTurn(turn) {
			return
		}
		if f.loopWaiting.Swap(false) {
			f.wake()
		}
	}
}

// deliverWaiting passes on the waiting turns, in place of the goroutine.
func (f *feed) deliverWaiting() {
	for len(f.jobs) > 0 {
		f.deliverTurn(<-f.jobs)
	}
}

// deliverTurn passes on the entries of one turn and reports whether to continue.
func (f *feed) deliverTurn(turn []entryRange) bool {
	if f.failed != nil {
		return false
	}
	for _, s := range turn {
		if err := f.deliverRange(s); err != nil {
			f.failed = err
			f.failure.fail(err)
			return false
		}
	}
	return true
}

func (f *feed) deliverRange(s entryRange) error {
	if s.save != nil {
		return f.position.save(s.save, f.next)
	}
	if s.view != nil {
		defer s.hold.Release()
		return f.deliverView(s.view, s.first)
	}
	if f.damage != nil {
		return nil // the view after the repair has these entries
	}
	end := s.first + uint64(s.count)
	if end <= f.next {
		return nil // before Options.From, or already passed on from a restored list
	}
	if s.first > f.next {
		panic(fmt.Sprintf("the feed hands out entries in order, without gaps: got %d after %d", s.first, f.next))
	}
	rest, err := protocol.SkipPayloads(s.block, int(f.next-s.first))
	if err != nil {
		return fmt.Errorf("list entries from %d on: %w", s.first, err)
	}
	return f.deliverBlock(f.next, int(end-f.next), rest)
}

// deliverView passes on the entries of a view. At a damaged chunk it stops without waiting,
// because the event loop, which does the repair, may be waiting for the feed.
func (f *feed) deliverView(view *list.View, first uint64) error {
	if err := f.skipTo(first); err != nil {
		return err
	}
	err := view.Read(f.next, f.store, f.deliverStored)
	if damage, ok := errors.AsType[*storage.Damage](err); ok && !damage.Structure {
		f.damage = err
		return nil
	}
	f.damage = nil
	return err
}

// deliverStored is deliverBlock for a chunk that may be from a peer with
// a later trim than this process knows. Its first entries are then erased.
func (f *feed) deliverStored(first uint64, count int, block []byte) error {
	for e := range list.WithParts(first, block) {
		if !e.Erased() {
			break
		}
		block = block[protocol.PartSize(len(e.Payload)):]
		first++
		count--
	}
	if err := f.skipTo(first); err != nil || count == 0 {
		return err
	}
	return f.deliverBlock(first, count, block)
}

// skipTo skips the entries before the first retained one, unless the output needs them.
func (f *feed) skipTo(first uint64) error {
	if first <= f.next {
		return nil
	}
	needed := first // a new output begins wherever the list does
	if f.begun {
		needed = f.next
	} else if f.position.begun {
		needed = f.position.saved
	}
	switch {
	case first <= needed:
		f.log.Info("the list is trimmed; the output begins with its first retained value", "first", first)
	case f.allowGap:
		f.log.Warn("the output skips values that were trimmed", "from", needed, "first", first)
	case !f.begun && diskread.IsBadBlock(f.position.lost): // the next start may find that there is no gap
		return fmt.Errorf("read the position of the output: %w; start again, or with --allow-gap (Options.AllowGap) if the error lasts", f.position.lost)
	default:
		return fmt.Errorf("the output may lack the values at the indexes %d to %d, which were %w; "+
			"to continue with the first retained value, start it with --allow-gap (Options.AllowGap)", needed, first-1, list.ErrTrimmed)
	}
	f.next = first
	return nil
}

func (f *feed) deliverBlock(first uint64, count int, block []byte) error {
	if err := f.position.begin(first); err != nil {
		return err
	}
	if err := f.entries(first, count, block); err != nil {
		return err
	}
	f.next, f.begun = first+uint64(count), true
	f.delivered.Store(f.next)
	return nil
}
