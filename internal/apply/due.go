package apply

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"paxos/internal/node"
	"paxos/protocol"
)

// imageDue reports whether an image is demanded, or enough was applied to justify its cost: as much
// as the last image took, so that the cost per command is bounded, however large the state is.
// A durable machine may be behind the last image, and its position is that of a command.
func (r *Reader) imageDue() bool {
	newest := r.node.Images().Newest
	applied := r.applied.Load()
	enough := max(r.imageEvery, newest.Bytes)
	switch {
	case r.writing.Load() || r.provisional != nil || applied <= newest.Index:
		return false
	case r.deferred || r.demand.index.Load() > newest.Index:
		return true
	case r.sinceImage < enough || r.next.Load() != applied:
		return false
	}
	return r.turns.reached(newest.Index, applied) || r.sinceImage/2 > enough // the commands may have become longer
}

// passOwnEntries counts a whole chunk without a command as applied, so that an image can replace it.
// Otherwise, notes and the data of abandoned commands would pile up until the next command.
func (r *Reader) passOwnEntries() {
	next := r.next.Load()
	if next%protocol.ChunkEntries == 0 && next-r.applied.Load() >= protocol.ChunkEntries && r.mayPass != nil && r.mayPass() {
		r.applied.Store(next)
	}
}

// takeDueImage writes the image that is due, unless large commands or another node's turn prevent it.
func (r *Reader) takeDueImage(ctx context.Context) error {
	r.deferred = false
	complete, err := r.complete()
	if err != nil {
		return err
	}
	if !complete {
		return r.takeProvisional(ctx)
	}
	if !r.takeTurn(ctx) {
		return nil
	}
	// Entries after the last command have not changed the machine, so a restored one may read them again.
	return r.takeImage(ctx, r.applied.Load())
}

// takeLateImage writes an image that no command will trigger, because all are applied.
func (r *Reader) takeLateImage(ctx context.Context) error {
	if !r.deferred && r.demand.index.Load() == 0 {
		return nil
	}
	if !r.imageDue() {
		r.deferred = false
		return nil
	}
	if err := r.takeDueImage(ctx); !errors.Is(err, errDropped) {
		return err
	}
	return nil
}

// blocks reports whether commands wait while a snapshot is written.
func (r *Reader) blocks() bool { return r.machine.Prepare == nil || r.background == nil }

// takeTurn reports whether takeImage may be called. If so, it must be, because it ends the turn.
func (r *Reader) takeTurn(ctx context.Context) bool {
	r.deferred = r.turn != nil && r.blocks() && !r.turn.TakeTurn(ctx)
	return !r.deferred
}

// demand is the request of other goroutines for an image.
type demand struct {
	index   atomic.Uint64         // that the image must reach; 0: there is no request
	failure atomic.Pointer[error] // of the last snapshot that failed
	wake    chan struct{}
}

// demandEvery is the interval at which TakeImage repeats its request and looks for the image.
const demandEvery = 5 * time.Millisecond

// TakeImage returns when the store has an image of all commands that were applied before the call.
func (r *Reader) TakeImage(ctx context.Context, server Server) error {
	index, earlier := r.applied.Load(), r.demand.failure.Load()
	defer r.demand.index.Store(0) // other callers repeat their requests
	for r.node.Images().Newest.Index < index {
		if failure := r.demand.failure.Load(); failure != earlier {
			return *failure
		}
		r.demand.index.Store(index)
		select {
		case r.demand.wake <- struct{}{}:
		default:
		}
		select {
		case <-time.After(demandEvery):
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-server.Failed():
			return node.ErrStopped
		}
	}
	return nil
}
