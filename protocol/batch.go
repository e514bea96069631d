package protocol

import (
	"encoding/binary"
	"fmt"
)

// Batch marks a run as a part of an atomic batch: consecutive commands of a session that the list appends all at
// once, or not at all. A batch may be longer than a value. The zero Batch marks an ordinary run.
type Batch struct {
	First Seq // of the whole batch
	Count int // at most SessionWindow

	// A conditional batch fails unless the list has exactly Length values when its last part is
	// applied. Its commands then use up their numbers, but are not appended.
	Conditional bool
	Length      uint64
}

// Last returns the seq of the batch's last command.
func (b Batch) Last() Seq { return b.First + Seq(b.Count) - 1 }

// BatchOverhead is the maximum number of bytes that a Batch adds to ItemOverhead.
const BatchOverhead = 2 + 2 + 1 + binary.MaxVarintLen64

// Atomic reports whether the run is a part of a batch.
func (r Run) Atomic() bool { return r.Batch.Count != 0 }

// checkBatch returns an error unless the run lies within its batch, if it has one.
func (r Run) checkBatch() error {
	b := r.Batch
	if b == (Batch{}) {
		return nil
	}
	if b.Count < 1 || b.Count > SessionWindow || b.First == 0 || b.Last() < b.First || r.First < b.First || r.Last() > b.Last() || !b.Conditional && b.Length != 0 {
		return fmt.Errorf("commands %d to %d are not a part of the batch %+v", r.First, r.Last(), b)
	}
	return nil
}

// appendBatch appends the batch of an atomic run.
func appendBatch(b []byte, r Run) []byte {
	b = appendUv(b, uint64(r.First-r.Batch.First))
	b = appendUv(b, uint64(r.Batch.Count))
	if !r.Batch.Conditional {
		return append(b, 0)
	}
	return appendUv(append(b, 1), r.Batch.Length)
}

// batch decodes what appendBatch has appended. offset is the number of commands before the run.
func (r *reader) batch() (b Batch, offset Seq) {
	before, count, conditional := r.uvarint(), r.uvarint(), r.u8()
	if before >= count || count > SessionWindow || conditional > 1 {
		r.failed = true
		return Batch{}, 0
	}
	b = Batch{Count: int(count), Conditional: conditional == 1}
	if b.Conditional {
		b.Length = r.uvarint()
	}
	return b, Seq(before)
}

// runInBatch decodes a batch, and the run after it.
func (r *reader) runInBatch() Run {
	batch, offset := r.batch()
	run := r.run()
	batch.First = run.First - offset
	run.Batch = batch
	return run
}

// A Submit has the batch behind its run.

func (m *Submit) appendBody(b []byte) []byte {
	if b = appendRun(b, m.Run); m.Run.Atomic() {
		b = appendBatch(b, m.Run)
	}
	return b
}

func (m *Submit) decodeBody(r *reader) {
	if m.Run = r.run(); len(r.rest) > 0 {
		batch, offset := r.batch()
		batch.First = m.Run.First - offset
		m.Run.Batch = batch
	}
}
