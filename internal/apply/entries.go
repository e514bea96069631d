package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"paxos/internal/core/large"
	"paxos/internal/core/notes"
	"paxos/internal/node"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// errPassed is for proposals whose command was restored as a part of an image.
var errPassed = errors.New("this node was behind, and restored an image that includes the command")

// applyAll applies consecutive entries, and answers the proposals in r.waiting.
func (r *Reader) applyAll(ctx context.Context, first uint64, block []byte) error {
	r.applying.Lock()
	defer r.applying.Unlock()
	for e := range list.WithParts(first, block) {
		var err error
		switch {
		case ctx.Err() != nil:
			err = node.ErrStopped
		case e.Part:
			err = r.applyPart(e)
		default: // the usual case. It avoids the copies of the entry, which take longer than the rest.
			r.incomplete.AddCommand(len(e.Payload))
			r.applyCommand(e.Index, e.Payload)
		}
		if err != nil {
			r.flush() // their entries are counted, and must not be read again
			r.failWaiting(err)
			return err
		}
		if (e.Index+1)%protocol.ChunkEntries == 0 { // also if no command is complete here
			r.flush()
			r.reportChecksum(e.Index + 1)
		}
		if len(r.batch) == 0 {
			r.letLook()
		}
	}
	r.flush()
	return nil
}

// applyPart applies a note or a part of a large command. A command that is complete with it may be added to the batch.
func (r *Reader) applyPart(e list.Entry) error {
	command, fenced, valid := r.notes.Unfence(e)
	if valid {
		r.incomplete.Add(e)
		r.applyCommand(e.Index, command)
		return nil
	}
	r.flush() // proposals are answered in the order of the list
	if notes.Is(e) {
		r.incomplete.Add(e)
		r.applyNote(e, fenced)
		return nil
	}
	command, err := r.join(e)
	if !storage.IsDamage(err) { // otherwise the entry is read again
		r.incomplete.Add(e)
	}
	switch {
	case err == nil:
		r.noteLarge(e)
		r.applyCommand(e.Index, command)
		r.flush() // a batch has at most one large command, which bounds its memory
	case errors.Is(err, large.ErrNone):
		r.refuse(e.Index, errVoid)
		r.next.Store(e.Index + 1)
	default:
		return err
	}
	return nil
}

// errVoid is for a large command that is void on all nodes.
var errVoid = fmt.Errorf("%w: %d MiB of other commands were applied while this one was sent, or it held up TakeImage", node.ErrBusy, large.Reach>>20)

// applyNote applies a note that has no valid command. The result of its proposal is the term that a claim begins.
func (r *Reader) applyNote(e list.Entry, fenced bool) {
	if r.notes.Add(e) {
		r.setNotes(r.notes)
	}
	r.next.Store(e.Index + 1)
	if fenced {
		r.refuse(e.Index, ErrNotLeader)
	} else {
		r.answer(e.Index, e.Index+1)
	}
}

// setNotes replaces the state of the notes, and reports it.
func (r *Reader) setNotes(s notes.State) {
	s.Position = 0 // it describes only the image that it was read from
	r.notes, r.recalled = s, true
	if r.onNotes != nil {
		r.onNotes(s)
	}
}

// applyCommand applies a command, or adds it to the batch.
func (r *Reader) applyCommand(index uint64, command []byte) {
	if r.machine.Batch != nil {
		r.batch = append(r.batch, Entry{Index: index, Time: r.notes.Time(), Command: command})
		return
	}
	var result any
	r.call(index, len(command), func() { result = r.machine.Apply(index, command) })
	r.advance(index + 1) // before the answer, so that its caller sees a position that includes the command
	r.answer(index, result)
}

// advance records that the machine has applied a command, and so has reached a position.
func (r *Reader) advance(position uint64) {
	r.position = position
	r.applied.Store(position)
	r.next.Store(position)
}

// flush applies the batch, if there is one.
func (r *Reader) flush() {
	if len(r.batch) == 0 {
		return
	}
	first, end := r.batch[0], r.batch[len(r.batch)-1].Index+1
	r.call(first.Index, len(first.Command), func() { r.machine.Batch(r.batch) })
	r.advance(end)
	for _, e := range r.batch {
		r.answer(e.Index, e.Result)
	}
	clear(r.batch)
	r.batch = r.batch[:0]
}

// call calls the machine. It does not recover from a panic, but logs the position in the
// list: that of the command, or of the first one in the batch.
func (r *Reader) call(index uint64, bytes int, apply func()) {
	returned := false
	defer func() {
		if !returned {
			r.restoreErr = ErrExited // the command may be half applied
			r.log.Error("the state machine panicked; unless its disk failed, it will panic on every node, and after each restart, until the program can apply this command",
				"index", index, "command_bytes", bytes)
		}
	}()
	apply()
	returned = true
}

// proposalAt returns the proposal of an entry, or nil if it has none. It fails those of earlier entries.
func (r *Reader) proposalAt(index uint64) *node.Proposal {
	for r.answered < len(r.waiting) && r.waiting[r.answered].Index() <= index {
		p := r.waiting[r.answered]
		if r.answered++; p.Index() == index {
			return p
		}
		fail(p, errPassed)
	}
	return nil
}

// failWaiting fails the proposals in r.waiting that have no answer yet.
func (r *Reader) failWaiting(reason error) {
	failAll(r.waiting[r.answered:], reason)
	r.answered = len(r.waiting)
}

// answer gives the proposal of an entry its result.
func (r *Reader) answer(index uint64, result any) {
	if p := r.proposalAt(index); p != nil {
		p.Finish(result)
	}
}

// refuse answers the proposal of an entry that no node applies.
func (r *Reader) refuse(index uint64, reason error) {
	if p := r.proposalAt(index); p != nil {
		p.Fail(reason)
	}
}

// reportChecksum reports the state of the machine after the first index entries of the list.
func (r *Reader) reportChecksum(index uint64) {
	if r.machine.Checksum == nil || r.report == nil {
		return
	}
	if sum := r.machine.Checksum(); sum != 0 {
		r.report(index, sum)
	}
}

// gatherBytes is the size from which gather passes on its blocks.
const gatherBytes = 1 << 20

// gather joins the blocks of a view with length entries for each, so that a batch has the commands of
// many decisions. It passes them on at the end of each chunk, so none is left when a read fails.
func gather(length uint64, each func(first uint64, count int, block []byte) error) func(uint64, int, []byte) error {
	var blocks []byte
	var total int
	return func(first uint64, count int, block []byte) error {
		end := first + uint64(count)
		last := end == length || end%protocol.ChunkEntries == 0 || len(blocks)+len(block) >= gatherBytes
		if last && total == 0 {
			return each(first, count, block)
		}
		if blocks, total = append(blocks, block...), total+count; !last {
			return nil
		}
		err := each(end-uint64(total), total, slices.Clip(blocks))
		blocks, total = blocks[:0], 0
		return err
	}
}
