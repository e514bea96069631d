package apply

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"

	"paxos/internal/base/crc"
	"paxos/node"
)

// Invariant: the list's first entry is applied only to a machine in its initial state.
//
// A machine that is not durable has no position, so a Reader cannot ask whether an earlier one has used it.
// Instead, the first Reader takes a snapshot before it changes the machine, and later ones restore that
// snapshot. This is right for a new machine too, because all machines of a cluster begin with the same state.

// maxInitial is the size of the largest initial state that is kept, in bytes.
const maxInitial = 1 << 20

// sample is the output of one call of Snapshot.
type sample struct {
	data []byte // nil if size exceeds maxInitial
	size int64
	sum  uint64 // does not depend on the order of the bytes, which may follow the order of a map
	crc  uint32 // of the bytes in their order
	err  error  // of Snapshot
	when moment // of an initial state
}

// moment is what was about to change a machine when its state was taken for the initial one.
type moment int

const (
	beforeCommand moment = iota
	beforeImage          // which replaces any state, so the machine need not have been in the initial one
)

// resembles reports whether two snapshots have the same bytes, in any order.
func (s *sample) resembles(other *sample) bool {
	return s.err == nil && other.err == nil && s.sum == other.sum
}

// byteWeights has a random number for each byte.
var byteWeights = func() (weights [256]uint64) {
	seed := maphash.MakeSeed()
	for b := range weights {
		weights[b] = maphash.Comparable(seed, b)
	}
	return weights
}()

// sampleWriter fills a sample. Once ctx has ended, it fails like imageWriter, but
// only for a state that is too large to keep: the next start needs the others.
type sampleWriter struct {
	ctx context.Context
	*sample
}

func (w sampleWriter) Write(p []byte) (int, error) {
	if w.size > maxInitial && w.ctx.Err() != nil {
		return 0, node.ErrStopped
	}
	for _, b := range p {
		w.sum += byteWeights[b]
	}
	w.crc = crc.Extend(w.crc, p)
	if w.size += int64(len(p)); w.size > maxInitial {
		w.data = nil
	} else {
		w.data = append(w.data, p...)
	}
	return len(p), nil
}

// beginSample begins a snapshot, which is in the sample when write has returned. The caller holds
// applying, also during write unless the machine is a Snapshotter.
func (r *Reader) beginSample(ctx context.Context) (s *sample, write func()) {
	s = new(sample)
	snapshot := r.machine.Snapshot
	if r.machine.Prepare != nil {
		var view Snapshot
		s.try(func() (err error) {
			view, err = r.machine.Prepare()
			return err
		})
		snapshot = func(w io.Writer) error {
			defer view.Release()
			return view.Persist(w)
		}
	}
	return s, func() {
		s.try(func() error { return snapshot(sampleWriter{ctx: ctx, sample: s}) })
	}
}

// try runs a step of the snapshot, unless an earlier one has failed.
func (s *sample) try(step func() error) {
	defer func() { // a program that never needs an image may not have implemented snapshots
		if reason := recover(); reason != nil {
			s.err = fmt.Errorf("panic: %v", reason)
		}
	}()
	if s.err == nil {
		s.err = step()
	}
}

// takeSample takes a snapshot. The caller holds applying.
func (r *Reader) takeSample(ctx context.Context) *sample {
	s, write := r.beginSample(ctx)
	write()
	return s
}

// keepInitial must be called before the machine is changed.
func (r *Reader) keepInitial(ctx context.Context, when moment) {
	if r.use == nil || !r.use.resets || r.use.initial != nil {
		return
	}
	r.applying.Lock()
	defer r.applying.Unlock()
	if r.blocks() {
		r.use.initial = r.takeSample(ctx)
		r.use.initial.when = when
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	initial, write := r.beginSample(ctx)
	initial.when = when
	r.use.initial = initial
	r.writeBeside(cancel, func() error {
		write()
		return nil
	})
}

// passOnInitial lets later Readers find the initial state, when this one has ended.
func (r *Reader) passOnInitial() {
	if r.use != nil && r.use.initial != nil {
		r.endWriting()
		r.use.record()
	}
}

// rewind returns a machine that may have been used to its initial state, unless an image has replaced its state.
func (r *Reader) rewind(ctx context.Context) error {
	if r.use == nil || !r.use.inherited || r.next.Load() > 0 {
		return nil
	}
	r.applying.Lock()
	defer r.applying.Unlock()
	err := r.restoreInitial(ctx, r.use.initial)
	switch {
	case ctx.Err() != nil:
		r.restoreErr = node.ErrStopped
	case err != nil:
		r.restoreErr = fmt.Errorf("%w: it may have the commands of an earlier Start, and cannot be reset: %w: pass a new machine to each Start, or restart the process", ErrMachine, err)
	default:
		r.use.inherited = false
	}
	return r.restoreErr
}

func (r *Reader) restoreInitial(ctx context.Context, initial *sample) error {
	found := r.takeSample(ctx)
	if found.resembles(initial) && found.crc == initial.crc { // it is new, or the program has reset it
		return nil
	}
	if initial.err != nil || initial.size > maxInitial {
		if !r.use.sameMachine { // there is no sign that it was used, and a new machine must start
			return nil
		}
		return fmt.Errorf("snapshot of its initial state: %w", cmp.Or(initial.err, fmt.Errorf("%d bytes, the limit is %d", initial.size, maxInitial)))
	}
	// A state that has grown is that of a used machine in a new wrapper.
	if initial.when == beforeImage && !r.use.sameMachine && found.size <= initial.size {
		return errors.New("its state differs from that of the first machine, and either may be the initial one")
	}
	if err := r.machine.Restore(bytes.NewReader(initial.data)); err != nil {
		return fmt.Errorf("restore its initial state: %w", err)
	}
	// A decoder that fills an existing map keeps the old keys. The size shows
	// that, unless the snapshots of one state vary, for example with the time.
	if restored := r.takeSample(ctx); restored.size > initial.size && restored.resembles(r.takeSample(ctx)) {
		return fmt.Errorf("its Restore keeps old state (a snapshot has %d bytes, want %d)", restored.size, initial.size)
	}
	return nil
}
