package sim

import (
	"bytes"

	"paxos/engine"
)

// batching gives a testMachine the method of an engine.Batcher.
type batching struct {
	machine *testMachine
	keeps   bool // the machine is durable, and commits once for each batch
}

// ApplyBatch implements engine.Batcher.
func (b batching) ApplyBatch(entries []engine.Entry) {
	l := b.machine
	l.f.reader.pause() // not within the batch, where the machine is ahead of the engine's position
	if len(entries) > 1 {
		l.f.h.w.count("batches of several commands", 1)
	}
	if l.own != nil {
		l.own.applyBatch(entries)
	}
	for _, e := range entries {
		l.checkIndex(e.Index)
		l.f.h.w.checker.checkTime(l.f.h, l.count, e.Time)
		l.add(e.Command)
	}
	if b.keeps {
		durable{l}.commit()
	}
}

// applyBatch passes commands to a caller's machine in one call. The model takes them
// one by one, so a machine whose results depend on the borders of its batches is found.
func (s *subject) applyBatch(entries []engine.Entry) {
	batch := make([]engine.Entry, len(entries))
	given := make([][]byte, len(entries))
	for i, e := range entries {
		given[i] = bytes.Clone(e.Command[payloadHead:])
		batch[i] = entryAt(e.Index, given[i])
	}
	s.besideView(func() { s.Machine.(engine.Batcher).ApplyBatch(batch) })
	for i, e := range entries {
		s.takeBack(e.Index, e.Command[payloadHead:], given[i])
	}
	for i, e := range entries {
		s.checkResult(e.Index, e.Command[payloadHead:], s.h.w.options.Machine.format(batch[i].Result))
	}
	last := entries[len(entries)-1]
	s.checkPosition(last.Index, last.Command[payloadHead:])
}
