package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/internal/core/large"
	"paxos/internal/node"
	"paxos/internal/sys/system"
)

// A command of more than MaxCommand bytes consists of several entries of the list. The sender stores
// its data, and then begins the last part, which refers to the data. The reader skips data, and applies
// the command at its last part. Package internal/core/large has the rules, which are the same on all nodes.

const (
	// batchBytes is the size of the data that is appended in one call.
	batchBytes = 32 * large.DataBytes
	// aheadBytes limits the data in flight, behind which other commands of this node wait. Each command keeps its
	// share until all its data is stored. If many were stored at once, all could exceed large.Reach and be void.
	aheadBytes = 4 * batchBytes
	// busyPause is the interval between two attempts to append data while the node is busy.
	busyPause = 5 * time.Millisecond

	// completeEvery and completeWait keep images possible. If large commands have overlapped
	// for this many bytes of commands, all nodes begin no further one until none is incomplete.
	// They wait for a limited time, because the client of an incomplete command may have died.
	completeEvery = 32 << 20
	completeWait  = time.Second
	completePoll  = 5 * time.Millisecond
)

// dataKind is a way to store data in several entries.
type dataKind struct {
	split func(data []byte, size int) [][]byte
	kept  bool // the data stays in the list permanently, even if it is incomplete
}

var (
	commandData = dataKind{split: large.Data}
	valueData   = dataKind{split: large.Fragments, kept: true}
)

// sender is what the large commands of a node share.
type sender struct {
	ahead  *semaphore.Weighted // in bytes
	waived atomic.Uint64       // the overlap when completeWait was last exceeded
}

func newSender() sender { return sender{ahead: semaphore.NewWeighted(aheadBytes)} }

// awaitTurn acquires a share of ahead. Data that is kept waits for at most half of its
// time: under overload, it would otherwise begin just before its deadline, again and again.
func (s *sender) awaitTurn(ctx context.Context, kind dataKind, share int64) error {
	deadline, limited := ctx.Deadline()
	if !kind.kept || !limited {
		return s.ahead.Acquire(ctx, share)
	}
	half, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
	defer cancel()
	if !s.ahead.TryAcquire(share) && s.ahead.Acquire(half, share) != nil {
		return fmt.Errorf("%w: other large values are being stored", ErrBusy)
	}
	return nil
}

// beginLarge is BeginContext for a command of more than MaxCommand bytes. As
// long as its last part is not begun, the command is not done and never will be.
func (e *Engine) beginLarge(ctx context.Context, command []byte) (Pending, error) {
	indexes, err := e.storeData(ctx, commandData, command)
	if err == nil {
		err = e.noteTime()
	}
	if err == nil {
		var pending node.Pending
		if pending, err = e.node.BeginPart(ctx, large.Last(command, indexes)); err == nil {
			return Pending{engine: e, pending: pending}, nil
		}
	}
	return Pending{}, e.explain(notStored(ctx, err))
}

// notStored returns the error for a command or value of which at most the data is in the list.
func notStored(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return outcomeError{ErrNotDone, err}
}

// storeData appends the data of a command to the list, and returns its indexes.
func (e *Engine) storeData(ctx context.Context, kind dataKind, command []byte) (indexes []uint64, err error) {
	share := int64(min(len(command), batchBytes))
	if err := e.sender.awaitTurn(ctx, kind, share); err != nil {
		return nil, err
	}
	defer e.sender.ahead.Release(share)
	if e.reader != nil { // otherwise there are no images
		if err := e.sender.letComplete(ctx, e.reader.Overlap); err != nil {
			return nil, err
		}
	}
	for batch := range slices.Chunk(command, batchBytes) {
		placed, err := e.storeBatch(ctx, kind, batch)
		if err != nil {
			return nil, fmt.Errorf("store the data of the command: %w", err)
		}
		for _, p := range placed {
			indexes = append(indexes, p.Index)
		}
	}
	return indexes, nil
}

// storeBatch appends some data. It tries again while too many other commands are pending.
func (e *Engine) storeBatch(ctx context.Context, kind dataKind, batch []byte) ([]node.Placed, error) {
	for parts := kind.split(batch, large.DataBytes); ; {
		placed, err := e.node.AppendParts(ctx, parts)
		if !errors.Is(err, ErrBusy) {
			return placed, err
		}
		if err := system.Sleep(ctx, busyPause); err != nil {
			return nil, err
		}
	}
}

// letComplete waits while large commands have overlapped for too long; see completeEvery.
func (s *sender) letComplete(ctx context.Context, overlap func() uint64) error {
	if overlap() <= completeEvery {
		s.waived.Store(0)
	}
	for end := time.Now().Add(completeWait); overlap() > s.waived.Load()+completeEvery; {
		if time.Now().After(end) {
			s.waived.Store(overlap())
			return nil
		}
		if err := system.Sleep(ctx, completePoll); err != nil {
			return err
		}
	}
	return nil
}
