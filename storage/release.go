package storage

import "paxos/storage/kv"

// slackBytes is how much disk space the free pages of the database may keep, so that a store that
// drops as much as it writes reuses them. With a small log it is a quarter of Options.LogBytes.
const slackBytes = 32 << 20

// ReleaseSpace takes one short step to return the disk space of dropped chunks and images to the
// file system, and reports whether it should be called again at once. It is cheap if there is
// little to return. Space that a Pin needs is returned by a call after the Pin's release.
// After FreeSpares, it releases such a Pin itself.
// It belongs to the goroutine that calls Checkpoint. An error is permanent (rule 9).
func (s *Store) ReleaseSpace() (more bool, err error) {
	if more, err := s.dropSome(); more || err != nil { // trimmed chunks that checkpoints have left
		return more, err
	}
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	if err := s.firstErr.get(); err != nil {
		return false, err
	}
	if s.diskLow.Load() { // a trim must free space; the reader continues in a new view, or gets an error
		s.front.releaseOlderPins(s.counters.updateSteps.Load())
	}
	// Dropped chunks may have referred to the log, and an idle store has no next checkpoint.
	if err := s.dropFront("deletion"); err != nil {
		return false, err
	}
	if s.log.Stats().Spares > spareFiles(s.front.maxBytes(s.log), s.log.SegmentBytes()) {
		if err := s.freeSpares(); err != nil {
			return false, err
		}
	}
	db, ok := s.db.(kv.Releaser)
	if !ok {
		return false, nil
	}
	slack := min(slackBytes, s.front.logBytes/4)
	if s.diskLow.Load() { // appends are refused until the file system has the space
		slack = 0
	}
	if more, err = db.Release(slack); err != nil {
		return false, s.firstErr.fail("release disk space", err)
	}
	if !more {
		s.diskLow.Store(false)
	}
	return more, nil
}
