package storage

import (
	"encoding/binary"

	"paxos/internal/folder/datadir"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// Scrub is the progress of the scrubber, which reads a store in the background to find damage early.
type Scrub struct {
	Running bool // a pass has begun, and has not ended

	// The pass continues with these, and leaves out what was written after it had begun.
	Generation, LastGeneration, Piece uint32
	Chunk, Chunks                     uint64

	Ended   int64  // Unix time in nanoseconds at which the last full pass ended; 0: none has
	Repairs uint64 // in the life of the store
}

// ScrubName is the name of the file with the progress. Nothing depends on it: without it, a pass begins again.
const ScrubName = datadir.Scrub

// Scrub returns the progress that was saved last, or the zero Scrub if there is none that can be read.
func (s *Store) Scrub() Scrub {
	var progress Scrub
	if _, err := binary.Decode(s.readNote(ScrubName), binary.LittleEndian, &progress); err != nil {
		return Scrub{}
	}
	return progress
}

// SaveScrub makes the progress durable. An error does not end the store.
func (s *Store) SaveScrub(progress Scrub) error {
	return s.writeNote(ScrubName, appendFixed(nil, progress))
}

// countRepair counts a repair of a store that is not open yet. It precedes
// the last step of the repair, so that a crash cannot hide a failing disk.
func (s *Store) countRepair() {
	progress := s.Scrub()
	progress.Repairs++
	_ = s.SaveScrub(progress) // the repair matters more than its count
}

// ChunkCount returns the number of chunks that the head of the last checkpoint needs.
func (s *Store) ChunkCount() uint64 {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	return s.last.ChunkCount
}

// Unmap drops the database from the memory of the process. It stays in the kernel's cache.
func (s *Store) Unmap() {
	if d, ok := s.db.(kv.Unmapper); ok {
		d.Unmap()
	}
}

// Evict drops the store's files from the memory of the process and from the kernel's cache. The
// next read then shows what the disk has, and a long one does not displace other data.
func (s *Store) Evict() {
	s.Unmap()
	e, ok := s.fs.(vfs.Evicter)
	if !ok {
		return
	}
	e.Evict(s.dbPath)
	files, _ := wal.Files(s.fs, s.logDir()) // only advice
	for _, f := range files {
		e.Evict(f.Path)
	}
}
