package sim

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/engine"
	"paxos/internal/apply"
	"paxos/internal/core/notes"
	"paxos/internal/folder/format"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// follower runs the engine's code that applies the list to a state machine and keeps the machine's
// images. An engine runs that code in a goroutine of its own; here it is a coroutine, which runs to
// its next pause when the world schedules it. It pauses before each access to the store, and while
// the machine works. So anything can happen in between: a checkpoint, a peer's image, the end of
// the process.
//
// Some machines write their images concurrently, in a second coroutine.
type follower struct {
	h        *host
	machine  testMachine
	applier  *apply.Reader
	notes    *notes.State    // at the machine's position; nil: the applier has reported none
	ctx      context.Context // ends when the process is stopped
	cancel   context.CancelFunc
	reader   *coroutine // applies commands and restores images
	writer   *coroutine // writes an image concurrently; nil: none
	writes   bool       // the last step was the writer's
	idle     bool       // the reader has nothing to do
	stalled  bool       // the reader waits for the repair of a damaged part
	restores bool       // a Restore has begun, and none has succeeded since
	activity activity   // of the reader
	err      error      // the error that ended it

	imageStall imageStall
	snapshot   engine.Snapshot // of the caller's machine, until it is released

	recalled bool            // term and metadata are known; a durable machine begins without them
	awaited  map[string]bool // whether the fenced commands of clients were applied; a restore forgets them
}

// coroutine is work that runs to its next pause on each call of next.
type coroutine struct {
	next  func() (struct{}, bool)
	cut   func() // ends it at its current pause
	yield func(struct{}) bool
}

// errCut unwinds a coroutine whose process has ended.
var errCut = errors.New("the process has ended")

func newCoroutine(work func()) *coroutine {
	c := new(coroutine)
	c.next, c.cut = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if p := recover(); p != nil && p != errCut {
				panic(p)
			}
		}()
		c.yield = yield
		work()
	})
	return c
}

// pause suspends the coroutine until the next call of next.
func (c *coroutine) pause() {
	if !c.yield(struct{}{}) {
		panic(errCut)
	}
}

// activity is the work in progress of a follower or its process.
type activity string

const (
	reading   activity = "" // the list
	writing   activity = "writing"
	restoring activity = "restoring"
	fetching  activity = "fetching"
)

func (h *host) hasMachine() bool { return h.w.plan.machine && !h.witness }

// beginImages starts the state machine of a process that has just been opened.
func (h *host) beginImages() {
	plan := &h.w.plan.images
	if !h.hasMachine() || !h.checked() {
		return
	}
	f := &follower{h: h, awaited: map[string]bool{}}
	f.machine.f = f
	f.ctx, f.cancel = context.WithCancel(context.Background())
	options := apply.Options{
		Machine:       apply.Resolve[engine.Snapshot, engine.Entry](f.machine.begin()),
		Log:           hclog.NewNullLogger(),
		SnapshotBytes: plan.every,
		PieceBytes:    plan.piece,
		Reach:         plan.reach,
		OnNotes:       func(s notes.State) { f.notes = &s },
	}
	if h.w.plan.watched {
		options.Report = h.process.ReportChecksum
	}
	f.applier = apply.New(options)
	f.applier.Attach(followed{h.process, f}, nil)
	if plan.beside {
		f.applier.WriteInBackground(f.beside)
	}
	f.reader = newCoroutine(f.read)
	h.follower, h.fetching = f, imageFetch{}
	h.w.checker.checkImagesAtStart(h)
}

// read is the body of the reader's coroutine.
func (f *follower) read() {
	for ; ; f.reader.pause() {
		f.idle = false
		reached := f.applier.Next() <= f.h.process.List().Length()
		if err := f.applier.CatchUp(f.ctx); f.h.explains(err) && storage.IsDamage(err) {
			f.stall()
		} else if err != nil {
			f.err = err
			return
		} else if reached {
			f.recalled = true
		}
		f.idle, f.activity = true, reading
	}
}

// stall makes the reader wait for a repair, as an engine's does.
func (f *follower) stall() {
	f.h.w.count("machines that waited for a repair", 1)
	f.stalled = true
	f.h.w.later(100*time.Millisecond, func() {
		if f.stalled = false; f.h.follower == f {
			f.h.scheduleNext()
		}
	})
}

// beside starts the writer's coroutine.
func (f *follower) beside(write func() error) (wait func()) {
	f.h.w.count("images written beside commands", 1)
	writer := newCoroutine(func() {
		if err := write(); err != nil {
			f.err = err
		}
		f.writer = nil
	})
	f.writer = writer
	return func() {
		for f.writer == writer {
			writer.next()
		}
	}
}

// step runs one of the coroutines to its next pause. An error ends the process, as
// it ends an engine's node.
func (f *follower) step() error {
	f.writes = f.writer != nil && (f.idle || !f.writes)
	if f.writes {
		f.writer.next()
	} else {
		f.reader.next()
	}
	if f.err != nil {
		return f.h.process.Fail(f.err)
	}
	if f.notes != nil {
		f.recalled = true
	}
	f.h.w.checker.checkMachine(f.h)
	f.h.w.work.answered(f.h)
	return nil
}

// wants reports whether there is work: entries to apply, or an image to restore or write.
func (f *follower) wants() bool {
	if !f.idle || f.writer != nil {
		return true
	}
	if f.stalled {
		return false
	}
	at, images := f.applier.Next(), f.h.process.Images()
	length := f.h.process.List().Length()
	return at < length || at == length && !f.recalled || at < images.Kept*chunkEntries || at == 0 && images.Newest.Index > 0
}

// finish ends the work in progress for a clean stop.
func (f *follower) finish() {
	if f == nil {
		return
	}
	f.cancel()
	for more := true; more && !f.idle; {
		_, more = f.reader.next()
	}
	for f.writer != nil {
		f.writer.next()
	}
	if f.err != nil && !errors.Is(f.err, engine.ErrStopped) {
		_ = f.h.process.Fail(f.err) // Stop returns the error
	}
}

// abandon ends the coroutines at their current pauses, without further access to the store.
func (f *follower) abandon() {
	if f == nil {
		return
	}
	f.cancel()
	f.reader.cut()
	if f.writer != nil {
		f.writer.cut()
	}
	f.release() // a writer that has not begun does not
}

// release releases the snapshot of the caller's machine, if one is in use.
func (f *follower) release() {
	if f.snapshot != nil {
		f.snapshot.Release()
		f.snapshot = nil
	}
}

// followed is the node as the follower sees it, with pauses.
type followed struct {
	*process
	f *follower
}

// View implements list.View's source for the engine.
func (p followed) View() list.View {
	p.f.activity = reading
	return p.process.View()
}

// Chunk implements list.ChunkSource.
func (p followed) Chunk(n uint64) ([]byte, error) {
	p.f.reader.pause()
	return p.process.Chunk(n)
}

// ImagePiece returns a piece of an image.
func (p followed) ImagePiece(generation, number uint32) ([]byte, error) {
	p.f.reader.pause()
	return p.process.ImagePiece(generation, number)
}

// BeginImage starts a new image.
func (p followed) BeginImage() (*storage.ImageWriter, error) {
	if p.f.writer == nil {
		p.f.activity = writing
	}
	return p.process.BeginImage()
}

// imageFetch records the image pieces that a process requests from its peers, for
// counts only. The checker verifies the result.
type imageFetch struct {
	under bool // a transfer is in progress
	asked map[asked]bool
}

// asked is a requested part of a piece.
type asked struct {
	number uint64
	offset uint32
}

// fetches counts the image messages that a process sends.
func (h *host) fetches(s protocol.Send) {
	switch m := s.Msg.(type) {
	case *protocol.Fetch:
		if m.Kind == protocol.BlobImagePiece {
			a := asked{m.Number, m.Offset}
			f := &h.fetching
			if !f.under {
				*f = imageFetch{under: true, asked: map[asked]bool{}}
				h.w.count("image transfers", 1)
			}
			if f.asked[a] {
				h.w.count("image pieces asked for again", 1)
			}
			f.asked[a] = true
		} else if m.Kind == protocol.BlobHead && m.Number == 0 && h.fetching.under {
			h.fetching.under = false
			h.w.count("image transfers given up", 1)
		}
	case *protocol.Piece:
		if m.Kind == protocol.BlobImagePiece {
			h.w.count("image pieces sent", 1)
		}
	}
}

// countReuse counts an image that was installed although some of its pieces were never requested.
func (h *host) countReuse(image storage.Image) {
	requested := map[uint32]bool{}
	for a := range h.fetching.asked {
		requested[uint32(a.number)] = true
	}
	if delete(requested, format.DigestsPiece); len(requested) < int(image.Pieces) {
		h.w.count("images installed with pieces of the own one", 1)
	}
}

// cutShort counts the image operation that the end of a process interrupts.
func (h *host) cutShort(how string) {
	if h.follower == nil {
		return
	}
	if what := h.activityNow(); what != reading {
		h.w.count(fmt.Sprintf("%s while %s an image", how, what), 1)
	}
}

// activityNow returns the image operation that a process is performing.
func (h *host) activityNow() activity {
	if h.follower.writer != nil {
		return writing
	}
	if h.follower.activity == reading && h.fetching.under {
		return fetching
	}
	return h.follower.activity
}
