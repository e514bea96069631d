package storage

import (
	"errors"
	"fmt"

	"paxos/storage/kv"
)

// defaultLogBytes is the default of Options.LogBytes.
const defaultLogBytes = 1 << 30

// minLimitSegments is the lowest limit that LimitLog sets. With the usual segments, the log then
// holds the longest incomplete chunk, which every checkpoint would otherwise copy.
const minLimitSegments = 8

// LimitLog lowers the size of the log beyond which values are due to move to the database, to no
// less than eight segments. It never raises the size above Options.LogBytes, and 0 returns to that.
// The limit is not durable.
func (s *Store) LimitLog(bytes int64) { s.logLimit.Store(bytes) }

// maxLogBytes returns Options.LogBytes, as lowered by LimitLog.
func (s *Store) maxLogBytes() int64 {
	if limit := s.logLimit.Load(); limit > 0 {
		return min(s.logBytes, max(limit, minLimitSegments*s.log.SegmentBytes()))
	}
	return s.logBytes
}

// Backlog returns by how many bytes the chunks that refer to the log make it exceed Options.LogBytes.
func (s *Store) Backlog() int64 {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	limit := s.firstAllowed()
	return int64(limit-s.references.firstSegment(limit)) * s.log.SegmentBytes()
}

// FirstExcess returns the numbers of the oldest chunks that refer to the log, in ascending order
// and no more than most, if they make the log exceed Options.LogBytes. The caller moves them with
// MoveChunks. If the database cannot be read, the store ends and there are none.
func (s *Store) FirstExcess(most int) (numbers []uint64) {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	limit, want := s.firstAllowed(), 0
	for _, r := range s.references {
		if r.segment >= limit || want == most {
			break
		}
		want = min(want+r.chunks, most)
	}
	if want == 0 {
		return nil
	}
	err := s.view("read which chunks refer to the log", func(tx kv.Tx) error {
		numbers = nil
		err := s.eachReference(tx, func(chunk, segment uint64) error {
			if len(numbers) == want {
				return errEnough
			}
			if segment < limit {
				numbers = append(numbers, chunk)
			}
			return nil
		})
		if errors.Is(err, errEnough) {
			return nil
		}
		return err
	})
	if err != nil {
		return nil
	}
	return numbers
}

// FreeSpares removes most of the log's files that are kept for reuse, for a disk that is nearly
// full. It also makes the next ReleaseSpace leave no slack. An error is permanent (rule 9).
func (s *Store) FreeSpares() error {
	s.diskLow.Store(true)
	return s.freeSpares()
}

func (s *Store) freeSpares() error {
	if err := s.log.FreeSpares(); err != nil {
		return s.fail("remove the log's spare files", err)
	}
	return nil
}

// firstAllowed returns the first segment of a log of the maximum size.
func (s *Store) firstAllowed() uint64 {
	end, most := s.log.End().Segment, uint64(max(s.maxLogBytes()/s.log.SegmentBytes(), 1))
	return max(end, most) - most + 1
}

// MoveChunks replaces chunks that refer to the log with copies of the same content.
// An error is permanent (rule 9).
func (s *Store) MoveChunks(chunks []Chunk) error {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	err := s.update(fmt.Sprintf("move %d chunks out of the log", len(chunks)), func(tx kv.Tx) error {
		for _, c := range chunks {
			referred, err := s.dropReference(tx, NumberKey(c.Number))
			if err == nil && referred { // otherwise dropped in the meantime, because an image covers it
				err = s.writeChunk(tx, c)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.counters.add(Stats{SavedBytes: chunkBytes(chunks)})
	return s.dropFront("move")
}
