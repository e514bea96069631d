package sim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"

	"paxos/engine"
	"paxos/internal/base/crc"
)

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
		h.wrongAt = append(h.wrongAt, l.f.applier.Next())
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
