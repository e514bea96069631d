package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"

	"paxos/internal/base/crc"
	"paxos/internal/node"
)

// Invariant: the list's first entry is applied only to a machine in its initial state.
//
// A machine that is not durable has no position, so a Reader cannot ask whether an earlier one has used it.
// Instead, the first Reader takes a snapshot before it changes the machine, and later ones restore that
// snapshot. This is right for a new machine too, because all machines of a cluster begin with the same state.
//
// The exception is a machine whose store lacks the first commands. It may have no state at all until Restore, so
// no snapshot is taken. Later Readers of that machine must then begin with an image, too; see checkNeverRestored.

// sample is the output of one call of Snapshot.
type sample struct {
	data *spool // nil if the sample is only compared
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
	never                // the machine had to begin with an image, and the sample is empty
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
// only for a large state: a small one delays no Stop, and the next start needs it.
type sampleWriter struct {
	ctx context.Context
	*sample
}

func (w sampleWriter) Write(p []byte) (int, error) {
	if w.size > spoolMemory && w.ctx.Err() != nil {
		return 0, node.ErrStopped
	}
	for _, b := range p {
		w.sum += byteWeights[b]
	}
	w.crc = crc.Extend(w.crc, p)
	w.size += int64(len(p))
	if w.data != nil {
		w.data.add(p)
	}
	return len(p), nil
}

// beginSample begins a snapshot, which is in s when write has returned. The caller holds
// applying, also during write unless the machine is a Snapshotter.
func (r *Reader) beginSample(ctx context.Context, s *sample) (write func()) {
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
	return func() {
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
		s.err = ErrExited // unless step returns
		s.err = step()
	}
}

// takeSample takes a snapshot. The caller holds applying.
func (r *Reader) takeSample(ctx context.Context) *sample {
	s := new(sample)
	write := r.beginSample(ctx, s)
	write()
	return s
}

// keepInitial must succeed before the machine is changed.
func (r *Reader) keepInitial(ctx context.Context, when moment) error {
	if r.use == nil || !r.use.resets || r.use.initial != nil {
		return nil
	}
	if when == beforeImage && r.node.Images().Kept > 0 {
		r.use.initial = &sample{data: new(spool), err: errNoInitial, when: never}
		return nil
	}
	r.applying.Lock()
	defer r.applying.Unlock()
	initial := &sample{data: new(spool), when: when}
	if r.blocks() {
		write := r.beginSample(ctx, initial)
		write()
		if ctx.Err() != nil { // the machine stays unchanged, so the next start takes the snapshot
			return node.ErrStopped
		}
	} else {
		ctx, cancel := context.WithCancel(ctx)
		write := r.beginSample(ctx, initial)
		r.writeBeside(cancel, func() error {
			write()
			return nil
		})
	}
	r.use.initial = initial
	return nil
}

// lacksInitial reports whether an earlier Reader may have restored the machine without a snapshot of its initial state.
func (r *Reader) lacksInitial() bool {
	return r.use != nil && r.use.inherited && r.use.initial.when == never
}

var errNoInitial = fmt.Errorf("%w: an earlier Start may have restored it from an image, and this store begins with the first command: pass a new machine, or restart the process", ErrMachine)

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
	r.restoreErr = ErrExited // unless the machine returns
	err := r.restoreInitial(ctx, r.use.initial)
	switch {
	case ctx.Err() != nil:
		r.restoreErr = node.ErrStopped
	case err != nil:
		r.restoreErr = fmt.Errorf("%w: it may have the commands of an earlier Start, and cannot be reset: %w: pass a new machine to each Start, or restart the process", ErrMachine, err)
	default:
		r.restoreErr = nil
		r.use.inherited = false
	}
	return r.restoreErr
}

func (r *Reader) restoreInitial(ctx context.Context, initial *sample) error {
	found := r.takeSample(ctx)
	if ctx.Err() != nil {
		return node.ErrStopped
	}
	// Only equal bytes show that it is new, or was reset. Another order may be that of a map, or the work of commands.
	if found.resembles(initial) && found.crc == initial.crc {
		return nil
	}
	if err := cmp.Or(initial.err, initial.data.err); err != nil {
		if !r.use.sameMachine { // there is no sign that it was used, and a new machine must start
			return nil
		}
		return fmt.Errorf("snapshot of its initial state: %w", err)
	}
	grown := found.size > initial.size // as a used machine in a new wrapper has
	if initial.when == beforeImage && !r.use.sameMachine && !grown {
		return errors.New("its state differs from that of the first machine, and either may be the initial one")
	}
	if err := r.machine.Restore(initial.data.reader()); err != nil {
		return fmt.Errorf("restore its initial state: %w", err)
	}
	// A decoder that fills an existing map keeps the old keys. The size shows
	// that, unless the snapshots of one state vary, for example with the time.
	if restored := r.takeSample(ctx); restored.size > initial.size && restored.resembles(r.takeSample(ctx)) {
		return fmt.Errorf("its Restore keeps old state (a snapshot has %d bytes, want %d)", restored.size, initial.size)
	}
	return nil
}
