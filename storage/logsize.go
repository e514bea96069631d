package storage

import (
	"errors"
	"fmt"
	"slices"

	"paxos/storage/kv"
	"paxos/vfs"
)

// defaultLogBytes is the default of Options.LogBytes.
const defaultLogBytes = 1 << 30

// Excess returns the numbers of the oldest chunks that refer to the log, in ascending order, if
// they make the log exceed Options.LogBytes. The caller moves them with MoveChunks.
func (s *Store) Excess() (numbers []uint64) {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	limit := s.firstAllowed()
	for number, first := range s.inLog {
		if first < limit {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// FreeSpares removes most of the log's files that are kept for reuse. An error is permanent (rule 9).
func (s *Store) FreeSpares() error {
	if err := s.log.FreeSpares(); err != nil {
		return s.fail("remove the log's spare files", err)
	}
	return nil
}

// evictBytes is how much is written to the database between two evictions.
const evictBytes = 32 << 20

// EvictDatabase drops the database from the kernel's cache, if it has grown by evictBytes since the last
// time. It is for a database that grows quickly: the next chunks then get the same memory, which
// costs far less than finding more.
func (s *Store) EvictDatabase() {
	s.statsMu.Lock()
	due := s.stats.SavedBytes-s.evictedAt >= evictBytes
	if due {
		s.evictedAt = s.stats.SavedBytes
	}
	s.statsMu.Unlock()
	if e, ok := s.fs.(vfs.Evicter); ok && due {
		e.Evict(s.dbPath)
	}
}

// firstAllowed returns the first segment of a log of the maximum size.
func (s *Store) firstAllowed() uint64 {
	end, most := s.log.End().Segment, uint64(max(s.logBytes/s.log.SegmentBytes(), 1))
	return max(end, most) - most + 1
}

// MoveChunks replaces chunks that refer to the log with copies of the same content.
// An error is permanent (rule 9).
func (s *Store) MoveChunks(chunks []Chunk) error {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	if err := s.firstErr.get(); err != nil {
		return err
	}
	err := s.update(func(tx kv.Tx) error {
		for _, c := range chunks {
			if tx.Get(BucketInLog, NumberKey(c.Number)) == nil {
				continue // dropped in the meantime because an image covers it
			}
			if err := errors.Join(writeChunk(tx, c), tx.Delete(BucketInLog, NumberKey(c.Number))); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return s.fail(fmt.Sprintf("move %d chunks out of the log", len(chunks)), err)
	}
	for _, c := range chunks {
		delete(s.inLog, c.Number)
	}
	s.count(func(st *Stats) { st.SavedBytes += chunkBytes(chunks) })
	return s.dropFront()
}
