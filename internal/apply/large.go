package apply

import (
	"errors"

	"paxos/internal/core/large"
	"paxos/list"
)

// join returns the command that is complete with a part of the list, or large.ErrNone.
func (r *Reader) join(last list.Entry) ([]byte, error) {
	r.applying.Unlock() // the machine does not change meanwhile, and callers may look at it
	defer r.applying.Lock()
	if r.joinChunks == nil {
		r.joinChunks = large.NewCache(KeptChunks{Source: r.node}.Chunk)
	}
	command, err := large.Join(r.node.View(), r.joinChunks, last, r.reach)
	if !errors.Is(err, errDropped) {
		return command, err
	}
	if r.node.Images().Newest.Index <= last.Index { // an image before last replaces only data that is void at last
		return nil, large.ErrNone
	}
	r.needsImage = true
	return nil, err
}

// complete reports whether no large command is incomplete. Only then may an image replace what was
// applied: the last part of an incomplete command will refer to entries before it (but see provisional.go).
// A machine that is restored from an image therefore needs no data before it. A Durable one may begin anywhere,
// and the incomplete ones are counted when its first image is due.
func (r *Reader) complete() (bool, error) {
	if !r.counted {
		incomplete, err := large.IncompleteAt(r.node.View(), KeptChunks{Source: r.node}, r.node.Images().Newest.Index, r.next.Load(), r.reach)
		if err != nil {
			return false, err
		}
		r.incomplete, r.counted = incomplete, true
		r.publishIncomplete()
	}
	return r.incomplete.None(), nil
}

func (r *Reader) publishIncomplete() {
	r.overlap.Store(r.incomplete.Since())
	r.dataEnd.Store(r.incomplete.End())
}

// IncompleteEnd returns the index after the newest data of an incomplete large command, or 0 if there is none.
func (r *Reader) IncompleteEnd() uint64 { return r.dataEnd.Load() }
