package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/core/notes"
	"paxos/internal/folder/datadir"
	"paxos/internal/node"
	"paxos/internal/sys/system"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// A Durable machine starts where it was: at any position, also behind the list or ahead of it. That is
// safe because of two invariants:
//
//  1. For every position, the store has either all commands from there on, or an image of a later one
//     (storage/image.go, invariants 1 and 2). So a machine that has lost commands, or has not stored them,
//     is brought up to date from this node's disk, and the engine need not know what the machine has stored.
//  2. Only decided commands are applied. A position ahead of this node's list, which may not know after a
//     crash what was decided, is therefore never ahead of the cluster's list.

// checkApplied returns an error if the machine has applied more commands than the cluster has decided. It
// waits for a majority if this node's list is shorter: until then, there is nothing to apply.
func (r *Reader) checkApplied(ctx context.Context, server Server) error {
	for applied := r.next.Load(); applied > r.node.View().Length(); {
		err := server.Barrier(ctx)
		length := r.node.View().Length()
		switch {
		case err == nil && length < applied:
			ahead := fmt.Errorf("%w: it has applied up to command %d, but the cluster has only %d: its data belongs to another cluster or an undone restore; "+
				"to begin a cluster with it, use Preloaded and an empty folder; if it is not needed, remove it",
				ErrMachine, applied, length)
			return errors.Join(ahead, r.recordRefusal())
		case errors.Is(err, node.ErrRemoved):
			return nil // there will be no further commands
		case ctx.Err() != nil || errors.Is(err, node.ErrStopped):
			return node.ErrStopped
		case err != nil:
			_ = system.Sleep(ctx, retryBarrier)
		}
	}
	// This must precede any change of the machine, which may reach a refused position.
	return datadir.RemoveRefusal(r.dir)
}

// retryBarrier is the interval between two attempts while the node is busy.
const retryBarrier = 100 * time.Millisecond

// resume counts the commands between the newest image and the machine's position towards the next image,
// as if they had been applied since the start. Otherwise, a node that is often restarted would not write
// any. Their size is estimated from the last ones.
func (r *Reader) resume() error {
	view, images := r.node.View(), r.node.Images()
	to := min(r.next.Load(), view.Length())
	from := max(images.Newest.Index, images.Kept*protocol.ChunkEntries)
	if to <= from {
		return nil
	}
	var bytes, commands uint64
	err := view.Read(max(from, to-min(to, protocol.ChunkEntries)), KeptChunks{Source: r.node}, func(first uint64, count int, block []byte) error {
		bytes, commands = bytes+uint64(len(block)), commands+uint64(count)
		if first+uint64(count) >= to {
			return errSampled
		}
		return nil
	})
	if !errors.Is(err, errSampled) && !errors.Is(err, errDropped) {
		return err
	}
	r.sinceImage += (bytes/max(commands, 1) + commandCost) * (to - from)
	return nil
}

// errSampled ends the reading of a view when enough was read.
var errSampled = errors.New("enough was read")

// checkRestored returns an error if the machine has another position after a Restore than that of the
// image. A restored backup may count an image as one of a few more commands, up to the next chunk, if
// its list was behind the image. recorded is the image's notes.State.Position.
func (r *Reader) checkRestored(index, recorded uint64) error {
	if r.machine.Applied == nil {
		return nil
	}
	applied := r.machine.Applied()
	r.position = cmp.Or(applied, recorded, index)
	rounded := applied < index && index-applied < protocol.ChunkEntries && index%protocol.ChunkEntries == 0
	if applied != index && applied != recorded && applied != 0 && !rounded {
		return fmt.Errorf("%w: Applied is %d after Restore of the image of the list's first %d entries: Restore must replace it", ErrMachine, applied, index)
	}
	return nil
}

// recall finds the state of the notes at a durable machine's position, from an image before it and the
// entries in between. If there is no such image, the machine is restored. The view must reach the position.
func (r *Reader) recall(ctx context.Context, view list.View) error {
	if !notes.Enabled(view.Front()) { // package notes, invariant 5
		r.recalled = true
		return nil
	}
	images, position := r.node.Images(), r.next.Load()
	base := images.Newest
	if base.Index > position {
		base = images.Before
	}
	if base.Index > position {
		base = storage.Image{}
	}
	if base.Index < images.Kept*protocol.ChunkEntries { // the newest image is then ahead of the machine
		r.needsImage = true
		return nil
	}
	state, err := (&imageReader{ctx: ctx, node: r.node, image: base}).readNotes()
	if err == nil && base.Index < position {
		err = view.Read(base.Index, KeptChunks{r.node}, func(first uint64, _ int, block []byte) error {
			for e := range list.WithParts(first, block) {
				if e.Index >= position {
					return errSampled
				}
				if notes.Is(e) {
					state.Add(e)
				}
			}
			return nil
		})
	}
	switch {
	case err == nil || errors.Is(err, errSampled):
		r.setNotes(state)
	case !errors.Is(err, errReplaced) && !errors.Is(err, errDropped): // after these, the caller tries again
		return err
	}
	return nil
}
