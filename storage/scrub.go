package storage

import (
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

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
