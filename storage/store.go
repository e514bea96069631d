package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync/atomic"

	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/wal"
)

// Store is an open store. It commits records to the log; its fields lead to the other files. One goroutine
// may call Commit or CommitOutput. All other methods except Close are safe for concurrent use.
//
// The Store calls its three parts, and the Database calls the Reader; no call goes back. A commit takes neither Database.mu
// nor Reader.logFrontMu, so votes do not wait for a checkpoint. A caller that needs both takes Database.mu first.
type Store struct {
	DB     *Database // writes checkpoints, chunks and images, and decides what is kept
	Reader *Reader   // reads them
	Notes  Notes

	// These fields do not change once the store is open. Until then, one goroutine uses all parts without their locks.
	files    *storeFiles
	lock     io.Closer
	log      *recordLog
	opened   []openedFile // see CheckFolder
	counters *counters
	firstErr *firstError

	bound promiseBound
}

// recordLog is the write-ahead log, with what the store knows about its durable records.
// Commits add to that knowledge, and checkpoints use it. Each type of a field says what guards it.
type recordLog struct {
	*wal.Log
	journal *wal.Journal // shares the log's syncs with other stores; may be nil
	votes   votePositions
	pins    knownPins
	learned atomic.Uint64 // the last instance whose decision is durable
}

// Identity returns the identity of the store.
func (s *Store) Identity() Identity { return s.files.identity }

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
		return fmt.Errorf("commit to the store in %s: %w: %w; nothing was written", s.files.dir, fs.ErrInvalid, err)
	}
	// The bound becomes durable before the promise, so it also holds if damage takes the promise's record (rule 14).
	if err := s.bound.keep(s.files, b.highest.promise); err != nil {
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
	s.log.votes.add(b, start, end)
	s.log.pins.add(b.pins)
	s.log.raiseLearned(b.learned)
	return nil
}

// check returns the reason why Open would refuse the log with a batch, if any. See Replay.Record.
func (s *Store) check(b *Batch) error {
	if b.invalid != nil {
		return fmt.Errorf("a %T has a zero or invalid field, or a value above %d bytes", b.invalid, protocol.MaxValue)
	}
	return cmp.Or(s.log.votes.check(b), s.log.pins.check(b.pins))
}

// commitAll commits records in order, in as many batches as they need.
func (s *Store) commitAll(records []protocol.Record) error {
	var b Batch
	for _, rec := range records {
		if full := b.Len() > 0 && int64(b.Bytes()+format.RecordBytes(rec)) > s.MaxBatchBytes(); full {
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
func (s *Store) Covered() Position { return s.log.votes.covered() }

// Chunk returns a chunk of the list, or nil if the store does not have it. It returns ErrCorrupt
// if the head of the last checkpoint needs the chunk and no image covers it.
func (s *Store) Chunk(number uint64) ([]byte, error) { return s.Reader.ChunkInto(nil, number) }

// Close closes the store, after writing the final checkpoint unless it is nil or the store has
// failed. It returns the store's first error. No other call may be running.
func (s *Store) Close(final *Checkpoint) error {
	if errors.Is(s.firstErr.get(), ErrClosed) {
		return s.firstErr.get()
	}
	if final != nil {
		_ = s.DB.Checkpoint(*final) // returned below
	}
	first := s.firstErr.get()
	if err := s.release(); first == nil && err != nil {
		first = s.firstErr.fail("close", err)
	}
	closed := fmt.Errorf("%w: %s", ErrClosed, s.files.dir)
	s.firstErr.err.Store(&closed)
	return first
}

// release closes the log and the database, then releases the lock of the folder.
func (s *Store) release() error {
	var errs []error
	if s.log.Log != nil {
		errs = append(errs, s.log.Close())
	}
	errs = append(errs, s.Reader.close())
	if s.lock != nil {
		errs = append(errs, s.lock.Close())
	}
	return errors.Join(errs...)
}
