package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"

	"paxos/internal/folder/format"
	"paxos/internal/sys/system"
	"paxos/protocol"
	"paxos/storage/kv"
)

// Database writes the database of an open store: checkpoints, chunks and images. It decides which of these, and which
// segments of the log, are kept. One goroutine may call Checkpoint, PutChunks, ReleaseSpace and ReadAgain,
// and another one may use an ImageWriter. All other methods are safe for concurrent use.
type Database struct {
	// These fields do not change once the store is open.
	files            *storeFiles
	log              *recordLog
	reader           *Reader
	counters         *counters
	firstErr         *firstError
	salvagedAt       Position // where the log continues after the damage that Open has skipped; zero: there was none
	transactionBytes int      // limit for the image pieces in one transaction; chunks get checkpointFactor times as much
	shortHead        int      // size below which the head's entries are copied: minHeadInLog, except in tests

	// mu is held while writing to the database. It guards what must agree with the
	// database's content: the fields below, front and images as far as their types say.
	mu     system.DiskMutex
	last   state               // state of the last durable checkpoint
	unread bool                // the log after last.Covers has blocks that Open could not read; see unread.go
	late   []protocol.Decision // had no durable vote at the last checkpoint
	front  logFront
	images imageSet

	// These fields need no lock.
	metaDamaged atomic.Bool // the next checkpoint writes all keys of the bucket meta
	indexing    atomic.Bool // see SetIndexing
	diskLow     atomic.Bool // FreeSpares was called since ReleaseSpace last finished
}

// open opens the database and reads the checkpoint.
//
// If its newer meta page is damaged, bbolt goes back one transaction without an error. So no promise
// or vote may depend on the last transaction. What follows depends on the transaction that is lost:
//
//   - A checkpoint or a move: the log is replayed from the older checkpoint. If a segment that
//     it needs was dropped, the store is refused.
//   - A checkpoint with a promise or binding that is not in the log: it was never sent, because
//     a node logs what it has restored before a message relies on it.
//   - A peer's checkpoint, an image or a repair: the work is done again, as after a crash before it.
//   - The start of a recovery: the replay meets the damage again. The bound for the lost promises
//     is not in the database (bound.go).
//   - The end of a recovery: the store recovers again.
//   - The first one of a new store: the database has no identity, and is refused.
//   - The last one of a restore or rebuild: it is empty (see fill), so the list stays.
func (d *Database) open(open kv.Opener) (r *Replay, err error) {
	if err := d.reader.open(open); errors.Is(err, kv.ErrAbsent) || errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s is missing", ErrCorrupt, d.files.dbPath)
	} else if err != nil {
		return nil, err
	}
	err = d.reader.db.View(func(tx kv.Tx) (err error) {
		r, err = d.readCheckpoint(tx)
		return err
	})
	return r, classify(err)
}

// readCheckpoint reads the database and checks that it belongs to this store.
func (d *Database) readCheckpoint(tx kv.Tx) (*Replay, error) {
	if err := d.files.checkIdentity(tx); err != nil {
		return nil, err
	}
	st, head, err := d.files.readState(tx)
	if err != nil {
		return nil, err
	}
	d.setLast(st)
	if err := d.images.open(tx, d.files, &st); err != nil {
		return nil, err
	}
	if err := d.front.open(tx, d.files); err != nil {
		return nil, err
	}
	r := newReplay(st, head)
	return r, d.files.readVotes(tx, &st, r.Vote)
}

// lastState returns the state of the last durable checkpoint.
func (d *Database) lastState() state {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last
}

// ChunkCount returns the number of chunks that the head of the last checkpoint needs.
func (d *Database) ChunkCount() uint64 { return d.lastState().ChunkCount }

// firstNeeded returns the first segment of the log that the database needs. The caller holds mu.
func (d *Database) firstNeeded() uint64 { return d.front.firstNeeded(d.last.Covers) }

// write is update for a caller that does not hold mu.
func (d *Database) write(doing string, change func(kv.Tx) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.update(doing, change)
}

// update runs change in one transaction, unless the store has ended. An error ends it (rule 9).
// The caller holds mu.
func (d *Database) update(doing string, change func(kv.Tx) error) error {
	if err := d.firstErr.get(); err != nil {
		return err
	}
	d.counters.updateSteps.Add(1)
	defer d.counters.updateSteps.Add(1)
	if err := d.reader.db.Update(change); err != nil {
		return d.firstErr.fail(doing, err)
	}
	d.counters.add(Stats{Transactions: 1})
	return nil
}

// writeState replaces the state of the last checkpoint, and nothing else. The caller holds mu.
func (d *Database) writeState(doing string, next state) error {
	err := d.update(doing, func(tx kv.Tx) error { return put(tx, format.BucketMeta, []byte(format.KeyState), next.encode()) })
	if err == nil {
		d.setLast(next)
	}
	return err
}

// setLast records the state that is durable in the database.
func (d *Database) setLast(st state) {
	d.last = st
	d.log.raiseLearned(st.Applied)
}

// writeChunks stores chunks. Chunks are immutable, so existing ones are kept.
func (d *Database) writeChunks(tx kv.Tx, chunks []Chunk) error {
	for _, c := range chunks {
		if tx.Get(format.BucketChunks, format.NumberKey(c.Number)) != nil {
			continue
		}
		if err := d.writeChunk(tx, c); err != nil {
			return err
		}
	}
	return nil
}

func (d *Database) writeChunk(tx kv.Tx, c Chunk) error {
	if err := d.writeIndex(tx, c); err != nil {
		return err
	}
	key := format.NumberKey(c.Number)
	switch {
	case c.InLog != nil:
		return d.front.references.putChunk(tx, key, c.InLog)
	case c.Room:
		return seal(tx, format.BucketChunks, key, c.Data)
	}
	return put(tx, format.BucketChunks, key, c.Data)
}
