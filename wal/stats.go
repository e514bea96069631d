package wal

// Stats holds counters since Open and the current size of the log.
type Stats struct {
	Commits   uint64 // batches, including clean closes
	Records   uint64
	Bytes     uint64 // written by commits, including markers
	Syncs     uint64 // fdatasyncs of segments: one per commit and per segment made, and those of Open
	Inline    uint64 // segments made by Commit because none was prepared
	Created   uint64 // new segment files
	Recycled  uint64 // segments made from spare files
	Segments  int    // current files, including prepared ones
	Spares    int    // current files
	DiskBytes int64  // size of all these files
}

// Stats returns the current statistics.
func (l *Log) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stats
}

// countFiles updates the file statistics. The caller holds filesMu.
func (l *Log) countFiles() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stats.Segments, l.stats.Spares = len(l.segments), len(l.spares)
	l.stats.DiskBytes = 0
	for _, list := range [][]entry{l.segments, l.spares} {
		for _, e := range list {
			l.stats.DiskBytes += e.size
		}
	}
}
