package list

import (
	"encoding/binary"

	"paxos/protocol"
)

// An atomic batch (protocol.Batch) may span instances. The list holds its parts back until the last one, also
// across a checkpoint. A batch takes the same messages and syncs as other commands of its size.
//
// Invariant: a batch changes the entries and its session in one step, at its last part, or never. So no View has
// a part of it, and its condition is evaluated at the position at which it is appended.
//
// Only one batch is held. A leader proposes all parts without other runs between them, so any
// other run shows that the leader has failed halfway. The parts are then dropped, and sent again.

// staged is the beginning of a batch. The zero value is none.
type staged struct {
	session protocol.SessionID
	batch   protocol.Batch
	count   int    // of the commands so far
	block   []byte // their payloads
}

// HasBatches reports whether the list has ever applied a part of an atomic batch.
// Releases that cannot do so have another list from then on, and cannot read its head.
func (s *State) HasBatches() bool { return s.hasBatches }

// Failed reports whether a command belongs to a batch whose condition has failed, and returns
// the number of values that the list had then. It is known for as long as a Result would be.
func (s *State) Failed(id protocol.SessionID, seq protocol.Seq) (values uint64, failed bool) {
	if span, _, ok := s.outcome(id, seq); ok && span.failed() {
		return span.end(), true
	}
	return 0, false
}

// applyPart applies a part of a batch, whose block ends at offset end of the value.
func (s *State) applyPart(r protocol.Run, end int, e *protocol.Effects) {
	// The first one needs a checkpoint, like a trim: a store with this head is refused by earlier releases.
	e.Retained = e.Retained || !s.hasBatches
	s.hasBatches = true
	held := s.staged
	s.staged = staged{}
	ses := s.sessions.byID[r.Session]
	if ses == nil {
		e.Expired = addExpired(e.Expired, r.Session)
		return
	}
	if r.First == r.Batch.First {
		held = staged{session: r.Session, batch: r.Batch}
	}
	continues := held.session == r.Session && held.batch == r.Batch && r.First == r.Batch.First+protocol.Seq(held.count)
	switch {
	case !continues || r.Batch.First != ses.last+1:
		e.Skipped = addAck(e.Skipped, r.Session, ses.last)
	case r.Last() < r.Batch.Last():
		held.count += r.Count
		held.block = append(held.block, r.Block...)
		s.staged = held
	case r.Batch.Conditional && r.Batch.Length != s.Values():
		ses.last = r.Batch.Last()
		ses.results.addFailed(s.Values(), r.Batch.Count)
		s.sessions.use(ses)
		e.Advanced = addAck(e.Advanced, r.Session, ses.last)
	case s.refersBelowFence(held.block) || s.refersBelowFence(r.Block):
		s.expire(ses, e)
	default:
		if held.count > 0 { // they are a copy, so they belong to no instance
			s.fragments.add(s.length, held.block)
			s.append(ses, protocol.Extract{Count: held.count, Block: held.block})
		}
		s.fragments.add(s.length, r.Block)
		s.append(ses, protocol.Extract{Instance: s.applied, Offset: end - len(r.Block), Count: r.Count, Block: r.Block})
		e.Advanced = addAck(e.Advanced, r.Session, ses.last)
	}
}

// appendTo appends the staged parts in the format of a head.
func (h *staged) appendTo(b []byte) []byte {
	var item protocol.Value
	if h.count > 0 {
		item = item.AppendRun(protocol.Run{Session: h.session, First: h.batch.First, Count: h.count, Block: h.block, Batch: h.batch})
	}
	return append(binary.LittleEndian.AppendUint32(b, uint32(len(item))), item...)
}

// staged decodes and verifies what appendTo wrote.
func (d *decoder) staged() staged {
	encoded := protocol.Value(d.take(d.count("bytes of a batch", 1)))
	if len(encoded) == 0 {
		return staged{}
	}
	item, rest, err := encoded.Next()
	r := item.Run
	if err != nil || len(rest) > 0 || !r.Atomic() || r.First != r.Batch.First || r.Count == r.Batch.Count {
		d.fail("not the beginning of a batch: %v", err)
		return staged{}
	}
	return staged{session: r.Session, batch: r.Batch, count: r.Count, block: append([]byte(nil), r.Block...)}
}
