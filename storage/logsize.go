package storage

import (
	"errors"
	"fmt"

	"paxos/storage/kv"
)

// defaultLogBytes is the default of Options.LogBytes.
const defaultLogBytes = 1 << 30

// LimitLog lowers the size of the log beyond which values are due to move to the database, to no
// less than eight segments. It never raises the size above Options.LogBytes, and 0 returns to that.
// The limit is not durable.
func (s *Store) LimitLog(bytes int64) { s.front.limit.Store(bytes) }

// Backlog returns by how many bytes the chunks that refer to the log make it exceed Options.LogBytes.
func (s *Store) Backlog() int64 {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	return s.front.backlog(s.log)
}

// FirstExcess returns the numbers of the oldest chunks that refer to the log, in ascending order
// and no more than most, if they make the log exceed Options.LogBytes. The caller moves them with
// MoveChunks. If the database cannot be read, the store ends and there are none.
func (s *Store) FirstExcess(most int) (numbers []uint64) {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	limit := s.front.firstAllowed(s.log)
	want := s.front.references.countBefore(limit, most)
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
		return s.firstErr.fail("remove the log's spare files", err)
	}
	return nil
}

// MoveChunks replaces chunks that refer to the log with copies of the same content.
// An error is permanent (rule 9).
func (s *Store) MoveChunks(chunks []Chunk) error {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	err := s.update(fmt.Sprintf("move %d chunks out of the log", len(chunks)), func(tx kv.Tx) error {
		for _, c := range chunks {
			referred, err := s.front.references.drop(tx, s.storeFiles, NumberKey(c.Number))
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
