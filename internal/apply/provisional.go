package apply

import (
	"cmp"
	"context"

	"paxos/internal/core/large"
	"paxos/list"
	"paxos/storage"
)

// An image must not lie between the data of a large command and its last part. A position where no
// command is incomplete is safe. But abandoned data counts as incomplete for large.Reach, so if commands
// are abandoned more often than that, there is no such position.
//
// The reader then writes a provisional image: its pieces are stored, but it is not named. It is
// discarded if a command with data before it is applied, and named when all that data is void.
// So no command completes across a named image, which is all that a restore relies on, in any
// release. The list and the rule for void commands do not change.

// provisional is an image that was taken while large commands were incomplete.
type provisional struct {
	index   uint64
	crossed bool                 // a command with data before index was applied
	pieces  *storage.ImageWriter // nil if Snapshot failed; belongs to the snapshot's goroutine while Reader.writing is set
}

// takeProvisional writes a provisional image at the machine's position, unless waiting is more promising.
func (r *Reader) takeProvisional(ctx context.Context) error {
	if r.incomplete.Since() <= r.reach { // a single abandoned command does not last longer
		return nil
	}
	// Recent data probably belongs to a command that will cross the image. The senders make a
	// pause without such data after every reach/4, so the reader waits for twice as long.
	// It then tries anyway, because commands may be abandoned all the time.
	r.forceImageAt = cmp.Or(r.forceImageAt, r.incomplete.Read()+r.reach/2)
	if r.incomplete.Idle() < r.reach/32 && r.incomplete.Read() < r.forceImageAt {
		return nil
	}
	if r.next.Load() != r.applied.Load() || !r.takeTurn(ctx) {
		return nil
	}
	r.provisional = &provisional{index: r.next.Load()}
	return r.takeImage(ctx, r.provisional.index)
}

// noteLarge records that the large command with the given last part is applied.
func (r *Reader) noteLarge(last list.Entry) {
	if p := r.provisional; p != nil && large.Indexes(last)[0] < p.index {
		p.crossed = true
	}
}

// provisionalDecided reports whether there is a provisional image that can be named or discarded.
func (r *Reader) provisionalDecided() bool {
	p := r.provisional
	return p != nil && !r.writing.Load() && (p.pieces == nil || p.crossed || r.incomplete.NoneBefore(p.index))
}

// endProvisional names or discards the provisional image, once provisionalDecided is true.
func (r *Reader) endProvisional() error {
	p := r.provisional
	if p.pieces == nil || p.crossed {
		return r.discardProvisional()
	}
	r.provisional = nil
	return r.nameImage(p.pieces, p.index)
}

// discardProvisional discards the provisional image, if there is one. No snapshot may be in use.
func (r *Reader) discardProvisional() error {
	p := r.provisional
	if r.provisional = nil; p == nil || p.pieces == nil {
		return nil
	}
	return p.pieces.Abort()
}
