package sim

import (
	"io"
	"time"

	"paxos/engine"
)

// Some machines are Durable: their state is on the host's disk, too, and survives the process. It is
// synced at other times than the store. So after a power failure, the state may be older than the newest
// image, or newer than the list.

// savedMachine is what a disk has of a Durable machine.
type savedMachine struct {
	committed, synced position
	own               engine.Machine // a caller's machine, which keeps its state itself; nil: there is none
}

// position is the state of a testMachine: how many commands it has applied, and their sum.
type position struct{ count, sum uint64 }

// crashed returns what is left after a power failure: the last commit, or the last synced one.
func (s savedMachine) crashed() savedMachine {
	if s.committed.sum%2 == 0 { // as good as random
		s.committed = s.synced
	}
	s.synced = s.committed
	return s
}

// durable is a testMachine that commits its state after each command.
type durable struct{ *testMachine }

// Applied implements engine.Durable.
func (d durable) Applied() uint64 { return d.f.h.w.checker.endOf(d.count) }

// ApplyAt implements engine.Durable.
func (d durable) ApplyAt(index uint64, command []byte) any {
	d.checkIndex(index)
	result := d.Apply(command)
	d.commit()
	return result
}

// Restore implements engine.Machine.
func (d durable) Restore(r io.Reader) error {
	d.f.h.disk.saved.own = nil // a caller's machine is lost if the process ends now
	err := d.testMachine.Restore(r)
	if err == nil {
		d.commit()
	}
	return err
}

// commit saves the state, and syncs it from time to time. A caller's machine has saved its own.
func (d durable) commit() {
	saved := &d.f.h.disk.saved
	if d.own != nil {
		saved.own = d.own.Machine
		return
	}
	saved.committed = position{d.count, d.sum}
	if d.count >= saved.synced.count+d.f.h.w.plan.images.syncEvery {
		saved.synced = saved.committed
	}
}

// begin sets the state with which a machine begins, and returns the machine for the engine.
func (l *testMachine) begin() engine.Machine {
	w, saved := l.f.h.w, &l.f.h.disk.saved
	kind := machineKind{keeps: w.plan.images.syncEvery > 0, concurrent: true, batches: w.plan.images.batcher}
	at := saved.committed
	if w.options.Machine != nil {
		l.own = &subject{Machine: l.f.h.ownMachine(), h: l.f.h}
		at, kind.keeps = l.own.position()
		_, kind.concurrent = l.own.Machine.(engine.Snapshotter)
		_, kind.batches = l.own.Machine.(engine.Batcher)
	}
	if kind.keeps {
		l.count, l.sum = at.count, at.sum
		l.noteStart()
	}
	return l.withMethods(kind)
}

// machineKind selects the optional interfaces of a machine: engine.Durable, Snapshotter and Batcher.
type machineKind struct{ keeps, concurrent, batches bool }

// withMethods returns the machine with just the methods of a kind, because the engine looks at these.
func (l *testMachine) withMethods(k machineKind) engine.Machine {
	d, s, b := durable{l}, snapshotter{l}, batching{machine: l, keeps: k.keeps}
	return map[machineKind]engine.Machine{
		{}:            l,
		{keeps: true}: d,
		{concurrent: true}: struct {
			*testMachine
			snapshotter
		}{l, s},
		{batches: true}: struct {
			*testMachine
			batching
		}{l, b},
		{concurrent: true, batches: true}: struct {
			*testMachine
			snapshotter
			batching
		}{l, s, b},
		{keeps: true, concurrent: true}: struct {
			durable
			snapshotter
		}{d, s},
		{keeps: true, batches: true}: struct {
			durable
			batching
		}{d, b},
		{keeps: true, concurrent: true, batches: true}: struct {
			durable
			snapshotter
			batching
		}{d, s, b},
	}[k]
}

// noteStart counts where Durable machines begin.
func (l *testMachine) noteStart() {
	p, at := l.f.h.process, l.f.h.w.checker.endOf(l.count)
	switch {
	case at > p.List().Length():
		l.f.h.w.count("machines that begin ahead of their list", 1)
	case at > 0 && at < p.Images().Kept*chunkEntries:
		l.f.h.w.count("machines that begin before their list", 1)
	case at > 0:
		l.f.h.w.count("machines that begin where they were", 1)
	}
}

// ownMachine returns a caller's machine for a process that starts. A Durable one is the same
// as before, unless its state is lost. Without an image, an engine asks for the removal of a state at position 0.
func (h *host) ownMachine() engine.Machine {
	saved := &h.disk.saved
	if d, kept := durableOf(saved.own); kept && h.rng.IntN(4) > 0 && (d.Applied() > 0 || !h.mayLoseImages()) {
		return saved.own
	}
	own := h.w.options.Machine.New()
	if _, ok := durableOf(own); ok {
		saved.own = own
	}
	return own
}

// mayLoseImages reports whether a process that starts has no image, or could give its images up after damage.
func (h *host) mayLoseImages() bool { return h.process.Images().Kept == 0 }

// position returns where a caller's machine begins, if it is Durable.
func (s *subject) position() (at position, keeps bool) {
	d, keeps := durableOf(s.Machine)
	if !keeps {
		return at, false
	}
	at.count = d.Applied()
	known := false
	if at.sum, known = s.h.w.checker.sumAt(at.count); !known {
		s.h.w.fail(checkMachine, "%v: Applied returned %d at the start, and there are only %d commands", s, at.count, s.h.w.checker.reference.length())
	}
	return at, true
}

// positioned is a machine that knows its position.
type positioned interface{ Applied() uint64 }

// durableOf returns a machine as one that keeps its state, if the engine takes it for one.
func durableOf(m engine.Machine) (positioned, bool) {
	_, batches := m.(engine.Batcher)
	_, applies := m.(engine.Durable)
	d, ok := m.(positioned)
	return d, ok && (batches || applies)
}

// entryAt returns the entry for a caller's machine. Its time depends only on its index.
func entryAt(index uint64, command []byte) engine.Entry {
	return engine.Entry{Index: index, Time: time.Unix(1e9+int64(index/3), 0).UTC(), Command: command}
}

// applyTo applies a single command as the engine does.
func applyTo(m engine.Machine, index uint64, command []byte) any {
	switch m := m.(type) {
	case engine.Batcher:
		batch := []engine.Entry{entryAt(index, command)}
		m.ApplyBatch(batch)
		return batch[0].Result
	case engine.Durable:
		return m.ApplyAt(index, command)
	}
	return m.Apply(command)
}
