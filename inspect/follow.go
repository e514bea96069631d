package inspect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"paxos/internal/sys/system"
	"paxos/protocol"
	"paxos/wal"
)

// followEvery is the interval at which Follow checks for new records.
const followEvery = 100 * time.Millisecond

// Follow visits the records of the log from a position on, including those that are
// written later, until ctx ends; it then returns nil. It visits a batch once its commit
// frame exists: the batch is then complete, but only the node knows whether it is durable.
//
// If the store is replaced, Follow reports a note, and visits the new log from its beginning.
// The Folder then shows the new store.
func (f *Folder) Follow(ctx context.Context, from wal.Position, visit func(*LogEntry) error) (err error) {
	waits := false // for a new store
	for {
		if !f.first.stamps.identityChanged() {
			from, err = f.newBatches(from, visit)
			_ = f.now.close() // complete batches need no view, and a pinned one would keep the node's space
		} else if err = f.followNewStore(); err == nil {
			from = wal.Position{}
			waits = false
		} else if errors.Is(err, ErrChanged) && !waits {
			f.note("the store is gone; waiting for a new one")
			waits = true
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrChanged) {
			return err
		}
		if system.Sleep(ctx, followEvery) != nil {
			return nil
		}
	}
}

// followNewStore makes the store that is in the folder the first view, once it is complete.
func (f *Folder) followNewStore() error {
	f.now.ended = true
	v, err := f.current()
	if err != nil {
		return err
	}
	if !v.whole || !v.holds(false) {
		return ErrChanged
	}
	f.first = v
	f.state = nil
	f.note(fmt.Sprintf("the store was replaced by that of %s %s (store %s); reading its log from the beginning", v.identity.Role, v.identity.ID, v.identity.Store))
	return nil
}

// newBatches visits the complete batches from a position on, and returns the end of the last one.
func (f *Folder) newBatches(from wal.Position, visit func(*LogEntry) error) (wal.Position, error) {
	var batch []*LogEntry
	err := f.eachEntry(from, func(e *LogEntry) error {
		switch e.Kind {
		case wal.KindDamaged:
			return errEnough // being written, or damage that Verify reports
		case wal.KindUnused, wal.KindTorn:
			return nil
		}
		e.Payload = bytes.Clone(e.Payload)
		if e.Record != nil { // it refers to the memory of the old payload
			e.Record, _ = protocol.DecodeRecord(protocol.RecordType(e.Type), e.Payload)
		}
		batch = append(batch, e)
		if e.Kind == wal.KindRecord {
			return nil
		}
		for _, e := range batch {
			if err := visit(e); err != nil {
				return err
			}
		}
		batch = batch[:0]
		from = e.end()
		return nil
	})
	return from, err
}
