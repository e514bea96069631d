package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/large"
	"paxos/list"
	"paxos/node"
	"paxos/protocol"
	"paxos/storage"
)

// reader passes the list's entries to the machine, in order and each once,
// in a goroutine of its own. It may lag by any amount: it reads entries
// that are no longer in memory from the disk, one chunk at a time.
type reader struct {
	engine  *Engine // nil for a Follower, whose caller decides when to continue
	node    followed
	machine Machine
	durable Durable // the machine, if it is one
	resumed bool    // whether a Durable machine's position was taken into account
	log     hclog.Logger
	every   uint64 // minimum bytes of commands between two images
	piece   int    // size of a piece of an image, in bytes
	results results
	waiting []*node.Proposal // for the commands that are being applied

	summed Checksummer             // the machine, if it is one
	report func(index, sum uint64) // reports the machine's checksum to the node; nil: nothing is compared

	applying   sync.RWMutex  // held by Apply and Restore for writing, by Look for reading
	looking    atomic.Int64  // number of callers that wait in look
	next       atomic.Uint64 // index of the next entry; written by the reader's goroutine
	restoreErr error         // why a Restore left the state undefined, until one succeeds; guarded by applying
	since      uint64        // bytes of commands applied since the last image
	turns      turns

	reach      uint64           // large.Reach, but in the simulator
	applied    uint64           // index after the last applied command
	incomplete large.Incomplete // large commands; see large.go
	counted    bool             // incomplete has all of them
	busy       atomic.Uint64    // incomplete.Since, for other goroutines
	missing    bool             // data was dropped for an image that must be restored

	provisional *provisional // nil: there is none; replaced only while writing is not set
	patience    uint64       // incomplete.Read from which a due image is taken even amid recent data; 0: not set

	// background runs write beside the reader, and returns a function that waits for its end. If it
	// is nil, a Snapshotter is used like any other machine.
	background func(write func() error) (wait func())
	writing    atomic.Bool // a Snapshot of the machine is in use
	endWriting func()      // ends that, and waits for it

	stalled context.Context // ends when the reader first waits for a repair that takes long
	stall   context.CancelFunc

	images, imageFailures, restores atomic.Uint64 // written, not written, restored

	mu    sync.Mutex
	marks []mark // the Reads that wait until an index is applied
	ended error
}

// mark is a Read that waits until everything below index is applied.
type mark struct {
	index uint64
	done  chan struct{}
}

func newReader(e *Engine) *reader {
	r := follow(e.options.Machine, e.options.SnapshotBytes, list.MaxRawPiece, e.log)
	r.engine, r.background = e, e.inBackground
	r.report = func(index, sum uint64) { e.node.ReportChecksum(index, sum) }
	return r
}

func follow(m Machine, every int64, piece int, log hclog.Logger) *reader {
	r := &reader{machine: m, every: uint64(every), piece: piece, log: log, endWriting: func() {}}
	r.results.next = &r.next
	r.stalled, r.stall = context.WithCancel(context.Background())
	r.reach, r.incomplete.Reach, r.counted = large.Reach, large.Reach, true
	r.summed, _ = m.(Checksummer)
	if r.durable, _ = m.(Durable); r.durable != nil {
		r.next.Store(r.durable.Applied())
		r.counted = r.next.Load() == 0
	}
	return r
}

// run reads until ctx ends, the node ends, or an error occurs.
func (r *reader) run(ctx context.Context) (err error) {
	defer func() { r.finish(err) }()
	if err := r.checkApplied(ctx); err != nil {
		return err
	}
	for {
		changed := r.engine.node.Changed()
		var retry <-chan time.Time
		if err := r.catchUp(ctx); storage.IsDamage(err) {
			r.stall()
			r.passed() // the damage may have interrupted a block
			changed, retry = nil, time.After(retryDamage)
		} else if err != nil {
			return err
		}
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			return ErrStopped
		case <-r.engine.node.Failed():
			return ErrStopped
		}
	}
}

// retryDamage is the interval at which the reader tries a damaged part again, while the node repairs it.
const retryDamage = 100 * time.Millisecond

// catchUp applies everything that the list currently contains. After a storage.Damage, it may be called again.
func (r *reader) catchUp(ctx context.Context) error {
	if !r.resumed {
		if err := r.resume(); err != nil {
			return err
		}
		r.resumed = true
	}
	for {
		view := r.node.View()
		next := r.next.Load()
		if r.missing || r.restoreErr != nil || r.lacksCommands() {
			if done, err := r.restore(ctx); err != nil {
				return err
			} else if done {
				continue
			}
		}
		if next >= view.Length() {
			return nil
		}
		err := view.Read(next, keptChunks{r.node}, func(first uint64, count int, block []byte) error {
			return r.apply(ctx, first, count, block)
		})
		if errors.Is(err, errImageDue) {
			var complete bool
			if complete, err = r.complete(); complete {
				err = r.takeImage(ctx, r.next.Load())
			} else if err == nil {
				err = r.takeProvisional(ctx)
			}
		} else if errors.Is(err, errProvisionalDecided) {
			err = r.endProvisional()
		}
		if err != nil && !errors.Is(err, errDropped) {
			return err
		}
	}
}

// lacksCommands reports whether the list no longer has the next
// command, or may have an image that replaces the first ones.
func (r *reader) lacksCommands() bool {
	next := r.next.Load()
	return next == 0 || next < r.node.Images().Kept*protocol.ChunkEntries
}

// stored returns how many commands the machine can apply, or
// receive in an image, without the other nodes.
func (r *reader) stored() uint64 {
	length := r.node.View().Length()
	if r.lacksCommands() { // after a crash, the image may be ahead of the list
		length = max(length, r.node.Images().Newest.Index)
	}
	return length
}

// keptChunks provides the chunks that no image covers.
type keptChunks struct{ node followed }

// errDropped is returned when an image has replaced
// a chunk: a peer's, because this node was behind.
var errDropped = errors.New("chunk replaced by an image")

// Chunk implements list.ChunkSource.
func (k keptChunks) Chunk(n uint64) ([]byte, error) {
	encoded, err := k.node.Chunk(n)
	if err == nil && encoded == nil {
		err = errDropped
	}
	return encoded, err
}

// errImageDue interrupts the reading of a view, so that an image is written.
var errImageDue = errors.New("time for an image")

// errProvisionalDecided interrupts the reading of a view, so that a provisional image is named or discarded.
var errProvisionalDecided = errors.New("provisional image decided")

// imageDue reports whether enough was applied to justify the cost of an image: as much as
// the last image took, so that the cost per command is bounded, however large the state is.
// A Durable machine may be behind the last image, and its position is that of a command.
func (r *reader) imageDue() bool {
	newest, next := r.node.Images().Newest, r.next.Load()
	enough := max(r.every, newest.Bytes)
	if r.writing.Load() || r.provisional != nil || r.since < enough || next <= newest.Index || next != r.applied {
		return false
	}
	return r.turns.reached(newest.Index, next) || r.since/2 > enough // the commands may have become longer
}

// apply passes consecutive entries to the machine. The proposals
// that wait for them were registered before the view contained them.
func (r *reader) apply(ctx context.Context, first uint64, count int, block []byte) error {
	r.waiting = r.results.take(r.waiting[:0], first+uint64(count))
	if err := r.applyAll(ctx, first, block); err != nil {
		return err
	}
	r.since += uint64(len(block)) + uint64(count)*commandCost
	r.busy.Store(r.incomplete.Since())
	r.passed()
	if r.provisionalDecided() {
		return errProvisionalDecided
	}
	if r.imageDue() {
		return errImageDue
	}
	return nil
}

// commandCost is added to the size of each command, so
// that even empty ones eventually lead to an image.
const commandCost = 16

// errPassed is for proposals whose command was restored as a part of an image.
var errPassed = errors.New("this node was behind, and restored an image that includes the command")

// applyAll applies consecutive commands, and answers the proposals that wait for them.
func (r *reader) applyAll(ctx context.Context, first uint64, block []byte) error {
	waiting := r.waiting
	r.applying.Lock()
	defer r.applying.Unlock()
	for e := range list.WithParts(first, block) {
		if ctx.Err() != nil {
			failAll(waiting, ErrStopped)
			return ErrStopped
		}
		command, err := e.Payload, error(nil)
		if e.Part {
			if command, err = r.join(e); err == nil {
				r.noteLarge(e)
			}
		}
		if !storage.IsDamage(err) { // otherwise the entry is read again
			r.incomplete.Add(e)
		}
		switch {
		case err == nil:
			result := r.applyOne(e.Index, command)
			waiting = answer(waiting, e.Index, result)
		case errors.Is(err, large.ErrNone):
			waiting = refuseVoid(waiting, e.Index)
			r.next.Store(e.Index + 1)
		default:
			failAll(waiting, err)
			return err
		}
		if (e.Index+1)%protocol.ChunkEntries == 0 { // also if no command is complete here
			r.reportChecksum(e.Index + 1)
		}
		r.letLook()
	}
	return nil
}

// reportChecksum reports the state of the machine after the first index entries of the list.
func (r *reader) reportChecksum(index uint64) {
	if r.summed == nil || r.report == nil {
		return
	}
	if sum := r.summed.ReplicaChecksum(); sum != 0 {
		r.report(index, sum)
	}
}

// answer answers the proposals up to index, and returns the others.
func answer(waiting []*node.Proposal, index uint64, result any) []*node.Proposal {
	for len(waiting) > 0 && waiting[0].Index() <= index {
		p := waiting[0]
		waiting = waiting[1:]
		if p.Index() == index {
			p.Finish(result)
		} else {
			fail(p, errPassed)
		}
	}
	return waiting
}

// letLook lets waiting callers look at the machine. So they wait for one command, not for a batch.
func (r *reader) letLook() {
	if r.looking.Load() > 0 {
		r.applying.Unlock() // waiting readers get the lock
		r.applying.Lock()
	}
}

// applyOne applies one command. It does not recover from a
// panic of the machine, but logs the position in the list.
func (r *reader) applyOne(index uint64, command []byte) (result any) {
	returned := false
	defer func() {
		if !returned {
			r.log.Error("the state machine panicked; unless its disk failed, it will panic on every node, and after each restart, until the program can apply this command",
				"index", index, "command_bytes", len(command))
		}
	}()
	if r.durable != nil {
		result = r.durable.ApplyAt(index, command)
	} else {
		result = r.machine.Apply(command)
	}
	returned = true
	r.applied = index + 1
	r.next.Store(index + 1)
	return result
}

// passed wakes the Reads that wait for what is now applied.
func (r *reader) passed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.marks = slices.DeleteFunc(r.marks, func(m mark) bool {
		passed := m.index <= r.next.Load()
		if passed {
			close(m.done)
		}
		return passed
	})
}

// wait waits until everything below index is applied.
func (r *reader) wait(ctx context.Context, index uint64) error {
	done, err := r.mark(index)
	if err != nil || done == nil {
		return err
	}
	select {
	case <-done:
	case <-ctx.Done():
		r.unmark(done)
		return fmt.Errorf("read: the state machine did not catch up in time: %w", context.Cause(ctx))
	case <-r.engine.node.Failed(): // the machine may hang
		r.unmark(done)
		return fmt.Errorf("read: %w", ErrStopped)
	}
	if r.next.Load() >= index {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return fmt.Errorf("read: %w", r.ended)
}

// mark returns a channel that is closed when everything
// below index is applied, or nil if it already is.
func (r *reader) mark(index uint64) (chan struct{}, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next.Load() >= index {
		return nil, nil
	}
	if r.ended != nil {
		return nil, fmt.Errorf("read: %w", r.ended)
	}
	if len(r.marks) >= maxResults {
		return nil, fmt.Errorf("read: %w", ErrBusy)
	}
	done := make(chan struct{})
	r.marks = append(r.marks, mark{index, done})
	return done, nil
}

func (r *reader) unmark(done chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.marks = slices.DeleteFunc(r.marks, func(m mark) bool { return m.done == done })
}

// finish ends the wait of all proposals and Reads.
func (r *reader) finish(err error) {
	if err == nil {
		err = ErrStopped
	}
	r.results.end(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = err
	for _, m := range r.marks {
		close(m.done)
	}
	r.marks = nil
}
