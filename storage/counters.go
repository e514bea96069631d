package storage

import (
	"sync"
	"sync/atomic"

	"paxos/wal"
)

// Stats holds counters since Open and current sizes.
type Stats struct {
	Log           wal.Stats // fdatasyncs, commits, bytes, files
	Checkpoints   uint64
	Transactions  uint64 // of the database, with two or three fsyncs each
	SavedBytes    uint64 // heads, votes and chunks written to the database
	SectionsRead  uint64 // by ReadSections
	DatabaseBytes int64  // size of the database file
}

// counters counts the work of the database since Open. It is safe for concurrent
// use, and does not need Database.mu, so its readers never wait for the disk.
type counters struct {
	updateSteps  atomic.Uint64 // beginnings and ends of transactions; changed only with Database.mu held
	sectionsRead atomic.Uint64 // calls of ReadSections that have found their section

	mu               sync.Mutex // guards the fields below
	stats            Stats      // only Checkpoints, Transactions and SavedBytes
	savedBytesSeen   uint64     // stats.SavedBytes when an eviction of the database was last due
	sectionsReadSeen uint64     // sectionsRead at the same moment
}

// add adds the Checkpoints, Transactions and SavedBytes of work that is durable.
func (c *counters) add(work Stats) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.Checkpoints += work.Checkpoints
	c.stats.Transactions += work.Transactions
	c.stats.SavedBytes += work.SavedBytes
}

// read returns the counters, without the statistics of the log and the size of the database.
func (c *counters) read() Stats {
	c.mu.Lock()
	st := c.stats
	c.mu.Unlock()
	st.SectionsRead = c.sectionsRead.Load()
	return st
}

// evictBytes is how much is written to the database between two evictions.
const evictBytes = 32 << 20

// takeEviction reports whether the database must be evicted. An eviction
// is due after each evictBytes, and is skipped if sections were read meanwhile.
func (c *counters) takeEviction() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stats.SavedBytes-c.savedBytesSeen < evictBytes {
		return false
	}
	read := c.sectionsRead.Load()
	noReaders := read == c.sectionsReadSeen
	c.savedBytesSeen = c.stats.SavedBytes
	c.sectionsReadSeen = read
	return noReaders
}

// Stats returns the current statistics.
func (s *Store) Stats() Stats {
	st := s.counters.read()
	st.Log = s.log.Stats()
	if size, err := s.Reader.db.Size(); err == nil { // DatabaseBytes stays 0 on error
		st.DatabaseBytes = size
	}
	return st
}

// DatabaseProgress returns the number of transactions that have ended, and whether another one runs. It never waits for the disk.
func (d *Database) DatabaseProgress() (done uint64, pending bool) {
	steps := d.counters.updateSteps.Load()
	return steps / 2, steps%2 == 1
}
