package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync/atomic"

	"paxos/internal/core/logged"
	"paxos/internal/folder/diskread"
	"paxos/internal/sys/system"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// Store is an open store. One goroutine may call Commit, another one Checkpoint, PutChunks,
// ReleaseSpace and ReadAgain, and a third one may use an ImageWriter.
// All other methods except Close are safe for concurrent use.
type Store struct {
	Notes Notes

	// These fields do not change once the store is open. Until then, one goroutine uses all fields without their locks.
	*storeFiles
	lock             io.Closer
	log              *wal.Log
	journal          *wal.Journal  // shares the log's syncs with other stores; may be nil
	db               kv.DB         // the exception: a Saved replaces it after damage, without a lock
	opened           []openedFile  // see CheckFolder
	readOnly         bool          // opened by Saved: damage does not end the store, so the rest can be read
	salvagedAt       Position      // where the log continues after the damage that Open has skipped; zero: there was none
	onDamage         func(*Damage) // is called when a read meets a damaged part; nil: damage ends the store
	transactionBytes int           // limit for the image pieces in one transaction; chunks get checkpointFactor times as much
	shortHead        int           // size below which the head's entries are copied: minHeadInLog, except in tests

	// databaseMu is held while writing to the database. It guards what must agree with the
	// database's content: last, unread, and front and images as far as their types say.
	databaseMu system.DiskMutex
	last       state // state of the last durable checkpoint
	unread     bool  // the log after last.Covers has blocks that Open could not read; see unread.go
	front      logFront
	images     imageSet

	// logFrontMu is read-locked while reading the database, whose values may refer to the log, and
	// write-locked while the front of the log is dropped. A caller that needs both locks takes databaseMu first.
	logFrontMu system.DiskRWMutex

	// Each of these types says what guards its fields.
	votes    votePositions
	pins     knownPins
	decided  decidedPositions
	segments openSegments
	bound    promiseBound
	counters counters
	firstErr *firstError

	// These fields need no lock.
	learned     atomic.Uint64 // the last instance whose decision is durable
	metaDamaged atomic.Bool   // the next checkpoint writes all keys of the bucket meta
	indexing    atomic.Bool   // see SetIndexing
	diskLow     atomic.Bool   // FreeSpares was called since ReleaseSpace last finished
}

// Identity returns the identity of the store.
func (s *Store) Identity() Identity { return s.identity }

// Commit makes a batch durable with one fdatasync (rule 1), or a few more once in many
// elections.
//
// It returns fs.ErrInvalid for a batch that Open would take for damage: one with an instance or round of 0, an invalid
// ballot or pin, a value above protocol.MaxValue, a second value of one ballot and instance, or a second
// store of an acceptor. After that error or ErrTooLarge, the log is unchanged, and the store is usable.
// Any other error is permanent (rule 9), and the batch may or may not be on disk.
func (s *Store) Commit(b *Batch) error {
	if err := s.firstErr.get(); err != nil {
		return err
	}
	if err := s.check(b); err != nil {
		return fmt.Errorf("commit to the store in %s: %w: %w; nothing was written", s.dir, fs.ErrInvalid, err)
	}
	// The bound becomes durable before the promise, so it also holds if damage takes the promise's record (rule 14).
	if err := s.bound.keep(s.storeFiles, b.highest.promise); err != nil {
		return s.firstErr.fail(fmt.Sprintf("record a bound for ballot %s", b.highest.promise), err)
	}
	// The commit point. A crash during the write leaves the whole batch or none of it.
	end, err := s.log.Commit(&b.log)
	switch {
	case errors.Is(err, ErrTooLarge): // the log is unchanged
		return err
	case err != nil:
		return s.firstErr.fail(fmt.Sprintf("write %d records to the log", b.Len()), err)
	}
	// Only now may a checkpoint cover this batch, or refer to its values instead of copying them.
	start := Position{Segment: end.Segment, Offset: end.Offset - int64(b.log.Bytes())}
	s.votes.add(b, start, end)
	s.pins.add(b.pins)
	s.raiseLearned(b.learned)
	return nil
}

// check returns the reason why Open would refuse the log with a batch, if any. See replayedState.record.
func (s *Store) check(b *Batch) error {
	if b.invalid != nil {
		return fmt.Errorf("a %T has a zero or invalid field, or a value above %d bytes", b.invalid, protocol.MaxValue)
	}
	return cmp.Or(s.votes.check(b), s.pins.check(b.pins))
}

// commitAll commits records in order, in as many batches as they need.
func (s *Store) commitAll(records []protocol.Record) error {
	var b Batch
	for _, rec := range records {
		if full := b.Len() > 0 && int64(b.Bytes()+logged.Bytes(rec)) > s.MaxBatchBytes(); full {
			if err := s.Commit(&b); err != nil {
				return err
			}
			b.Reset()
		}
		b.Add(rec)
	}
	return s.Commit(&b)
}

// MaxBatchBytes returns the limit for Batch.Bytes.
func (s *Store) MaxBatchBytes() int64 { return s.log.MaxBatchBytes() }

// Covered returns the end of the durable log. Call it when freezing the state for a
// checkpoint, from the goroutine that changes the state, so that the state reflects
// all records before this position.
func (s *Store) Covered() Position {
	s.votes.mu.Lock()
	defer s.votes.mu.Unlock()
	return s.votes.end
}

// Chunk returns a chunk of the list, or nil if the store does not have it. It returns ErrCorrupt
// if the head of the last checkpoint needs the chunk and no image covers it.
func (s *Store) Chunk(number uint64) ([]byte, error) { return s.ChunkInto(nil, number) }

// ChunkInto is like Chunk, but uses the memory of buffer if it is large enough: a chunk in the log
// may need 64 KiB more than its size. All of the buffer's capacity may be overwritten.
func (s *Store) ChunkInto(buffer []byte, number uint64) (data []byte, err error) {
	err = s.viewPart(Part{PartChunk, number}, fmt.Sprintf("read chunk %d", number), func(tx kv.Tx) (err error) {
		if data, err = s.getLong(tx, buffer, BucketChunks, NumberKey(number)); data != nil || err != nil {
			return err
		}
		st, err := s.readStateOnly(tx)
		if err != nil {
			return err
		}
		named, err := s.readImages(tx)
		if err == nil && number < st.ChunkCount && number >= named.Kept {
			return s.damaged("chunk %d is %w, the head of the list needs %d", number, errMissing, st.ChunkCount)
		}
		return err
	})
	return data, err
}

// Head returns the head of the list in the last checkpoint and the instance up to which it is
// applied, from one transaction. head is nil if the checkpoint has none.
func (s *Store) Head() (applied protocol.Instance, head []byte, err error) {
	applied, head, _, err = s.HeadAndImages()
	return applied, head, err
}

// HeadAndImages returns the same as Head, and the current images, from one transaction.
func (s *Store) HeadAndImages() (applied protocol.Instance, head []byte, named Images, err error) {
	err = s.viewPart(Part{Kind: PartCheckpoint}, "read the head of the list", func(tx kv.Tx) error {
		st, found, err := s.readState(tx)
		if found != nil {
			head = append([]byte{}, found...)
		}
		applied = st.Applied
		if err == nil {
			named, err = s.readImages(tx)
		}
		return err
	})
	return applied, head, named, err
}

// view runs read in one transaction. A failed read ends the store; see viewPart for the exception.
func (s *Store) view(doing string, read func(kv.Tx) error) error {
	if err := s.firstErr.get(); err != nil {
		return err
	}
	switch err := s.tryView(read); {
	case err == nil:
		return nil
	case s.readOnly:
		return fmt.Errorf("%s: %w", doing, classify(err))
	default:
		return s.firstErr.fail(doing, err)
	}
}

// tryView runs read in one transaction, and leaves its error to the caller. read may be called again.
func (s *Store) tryView(read func(kv.Tx) error) error {
	return vfs.RetryTooManyFiles(func() error {
		s.logFrontMu.RLock() // no segment of the log is removed meanwhile
		defer s.logFrontMu.RUnlock()
		return s.viewAgain(read)
	})
}

// viewAgain runs read in a transaction, and again if a page could not be read for a moment.
func (s *Store) viewAgain(read func(kv.Tx) error) (err error) {
	for range diskread.Attempts {
		if err = s.db.View(read); !errors.Is(err, diskread.ErrPassed) {
			break
		}
	}
	return classify(err)
}

// update runs change in one transaction, unless the store has ended. An error ends it (rule 9).
// The caller holds databaseMu.
func (s *Store) update(doing string, change func(kv.Tx) error) error {
	if err := s.firstErr.get(); err != nil {
		return err
	}
	s.counters.updateSteps.Add(1)
	defer s.counters.updateSteps.Add(1)
	if err := s.db.Update(change); err != nil {
		return s.firstErr.fail(doing, err)
	}
	s.counters.add(Stats{Transactions: 1})
	return nil
}

// Close closes the store, after writing the final checkpoint unless it is nil or the store has
// failed. It returns the store's first error. No other call may be running.
func (s *Store) Close(final *Checkpoint) error {
	if errors.Is(s.firstErr.get(), ErrClosed) {
		return s.firstErr.get()
	}
	if final != nil {
		_ = s.Checkpoint(*final) // returned below
	}
	first := s.firstErr.get()
	if err := s.release(); first == nil && err != nil {
		first = s.firstErr.fail("close", err)
	}
	closed := fmt.Errorf("%w: %s", ErrClosed, s.dir)
	s.firstErr.err.Store(&closed)
	return first
}

// release closes the log and the database, then releases the lock of the folder.
func (s *Store) release() error {
	var errs []error
	if s.log != nil {
		errs = append(errs, s.log.Close())
	}
	if s.db != nil {
		errs = append(errs, s.db.Close())
	}
	s.segments.closeAll()
	if s.lock != nil {
		errs = append(errs, s.lock.Close())
	}
	return errors.Join(errs...)
}
