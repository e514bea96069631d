package sim

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/engine"
	"paxos/internal/base/crc"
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
	engine   *engine.Follower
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
	options := engine.FollowerOptions{Machine: f.machine.begin(), SnapshotBytes: plan.every, PieceBytes: plan.piece, Reach: plan.reach}
	if h.w.plan.watched {
		options.Report = h.process
	}
	f.engine = engine.Follow(followed{h.process, f}, options)
	if plan.beside {
		f.engine.WriteInBackground(f.beside)
	}
	f.reader = newCoroutine(f.read)
	h.follower, h.fetching = f, imageFetch{}
	h.w.checker.checkImagesAtStart(h)
}

// read is the body of the reader's coroutine.
func (f *follower) read() {
	for ; ; f.reader.pause() {
		f.idle = false
		reached := f.engine.Next() <= f.h.process.List().Length()
		if err := f.engine.CatchUp(f.ctx); f.h.explains(err) && storage.IsDamage(err) {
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
	if _, _, found := f.engine.Notes(); found {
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
	at, images := f.engine.Next(), f.h.process.Images()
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

// testMachine is the state machine of a host. Its state is determined by the number of applied
// commands and a checksum of them, so the checker can compare every image with what was decided.
// The serialized state is as long as a real one, and only its end may fit another state.
type testMachine struct {
	f     *follower
	own   *subject // the caller's machine; nil: none
	count uint64
	sum   uint64
}

// applyRow is the approximate number of commands that are applied in one event.
const applyRow = 200

// Apply implements engine.Machine.
func (l *testMachine) Apply(command []byte) any {
	if l.count%applyRow == applyRow-1 {
		l.f.reader.pause()
	}
	l.add(command)
	if l.own != nil {
		l.own.apply(l.count-1, command[payloadHead:])
	}
	return nil
}

// add adds a command to the state.
func (l *testMachine) add(command []byte) {
	l.count++
	l.sum = addSum(l.sum, command)
	if _, awaited := l.f.awaited[string(command)]; awaited {
		l.f.awaited[string(command)] = true
	}
}

// checkIndex checks the index with which the machine gets its next command.
func (l *testMachine) checkIndex(index uint64) {
	if h := l.f.h; index+1 != h.w.checker.endOf(l.count+1) {
		h.w.fail(checkImages, "the machine of %v has applied %d commands, and gets the one at index %d", h, l.count, index)
	}
}

// ReplicaChecksum implements engine.Checksummer.
func (l *testMachine) ReplicaChecksum() uint64 {
	h := l.f.h
	if h.health.skew != 0 {
		h.wrongAt = append(h.wrongAt, l.f.engine.Next())
	}
	return l.sum + h.health.skew
}

// addSum returns the checksum after one more command.
func addSum(sum uint64, command []byte) uint64 {
	sum = (sum ^ uint64(crc.Of(command))) * 0x9e3779b97f4a7c15
	return sum ^ sum>>29
}

// Snapshot implements engine.Machine.
func (l *testMachine) Snapshot(w io.Writer) error {
	if l.own != nil {
		l.own.noteState(l.count)
		return l.own.write(pausing{l.f.reader, w}, l.count, l.sum, l.own.Snapshot)
	}
	return prepared{f: l.f, count: l.count, sum: l.sum}.writeIn(l.f.reader, w)
}

// snapshotter lets a testMachine write its images while it applies commands.
type snapshotter struct{ machine *testMachine }

// PrepareSnapshot implements engine.Snapshotter.
func (s snapshotter) PrepareSnapshot() (engine.Snapshot, error) {
	l := s.machine
	p := prepared{f: l.f, count: l.count, sum: l.sum}
	if l.own != nil {
		l.own.noteState(l.count)
		p.own = l.own.prepare(l.count)
		l.f.snapshot = p.own
	}
	return p, nil
}

// prepared is the state of a testMachine at one point of the list.
type prepared struct {
	f          *follower
	count, sum uint64
	own        engine.Snapshot // of the caller's machine; nil: none
}

// Persist implements engine.Snapshot.
func (p prepared) Persist(w io.Writer) error {
	if p.own != nil {
		return p.f.machine.own.write(pausing{p.f.writer, w}, p.count, p.sum, p.own.Persist)
	}
	return p.writeIn(p.f.writer, w)
}

// Release implements engine.Snapshot.
func (p prepared) Release() { p.f.release() }

// pausing pauses the coroutine before each write, so that other events happen in between.
type pausing struct {
	c  *coroutine
	to io.Writer
}

func (p pausing) Write(b []byte) (int, error) {
	p.c.pause()
	return p.to.Write(b)
}

// writeIn writes the state in several pieces, with pauses in between.
func (p prepared) writeIn(c *coroutine, w io.Writer) error {
	plan := &p.f.h.w.plan.images
	state := plan.stateOf(p.count, p.sum)
	for part := range slices.Chunk(state, max(plan.piece, len(state)/8)) {
		if _, err := (pausing{c, w}).Write(part); err != nil {
			return err
		}
	}
	c.pause()
	return nil
}

// Restore implements engine.Machine. The checker verifies the state.
func (l *testMachine) Restore(r io.Reader) error {
	w := l.f.h.w
	w.count("images restored", 1)
	if l.f.activity == restoring { // before the previous image was complete
		w.count("images replaced while restored", 1)
	}
	l.f.activity = restoring
	l.f.restores = true
	clear(l.f.awaited)
	if l.own != nil {
		count, sum, err := l.own.restore(r)
		if err == nil {
			w.checker.restoredTo(l.f.h, count, sum)
			l.count, l.sum = count, sum
			l.f.restores = false
		}
		return err
	}
	state, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	l.count, l.sum = l.f.h.w.checker.checkRestoredMachine(l.f.h, state)
	l.f.restores = false
	return nil
}

// stateHead is the minimum size of a state: the count and the sum.
const stateHead = 16

// stateOf returns the serialized state after count commands with the given sum,
// followed by a filler whose length and content depend on both, and by one that never changes.
func (p *imagePlan) stateOf(count, sum uint64) []byte {
	state := make([]byte, stateHead+p.state/2+int(sum%uint64(p.state+1)))
	binary.BigEndian.PutUint64(state, count)
	binary.BigEndian.PutUint64(state[8:], sum)
	fill(state[stateHead:], rand.NewPCG(count, sum))
	return append(state, fill(make([]byte, p.constant), rand.NewPCG(0, 0))...)
}

// fill fills b with random bytes, except for up to 7 at its end, and returns it.
func fill(b []byte, r *rand.PCG) []byte {
	for rest := b; len(rest) >= 8; rest = rest[8:] {
		binary.BigEndian.PutUint64(rest, r.Uint64())
	}
	return b
}

// isState reports whether state is the one after count commands with the given
// sum. For a caller's machine, only the head is compared.
func (w *world) isState(state []byte, count, sum uint64) bool {
	want := w.plan.images.stateOf(count, sum)
	if w.options.Machine != nil && len(state) >= stateHead {
		state, want = state[:stateHead], want[:stateHead]
	}
	return bytes.Equal(state, want)
}

// check parses a state. It returns an error if the state is malformed.
func (p *imagePlan) check(state []byte) (count, sum uint64, err error) {
	if len(state) < stateHead {
		return 0, 0, fmt.Errorf("a state of %d bytes", len(state))
	}
	count, sum = binary.BigEndian.Uint64(state), binary.BigEndian.Uint64(state[8:])
	if want := p.stateOf(count, sum); !bytes.Equal(state, want) {
		return count, sum, fmt.Errorf("a state of %d bytes is not the one of %d bytes that it begins as", len(state), len(want))
	}
	return count, sum, nil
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
	if delete(requested, storage.DigestsPiece); len(requested) < int(image.Pieces) {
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
