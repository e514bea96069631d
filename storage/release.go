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
func (d *Database) ReleaseSpace() (more bool, err error) {
	if more, err := d.dropSome(); more || err != nil { // trimmed chunks that checkpoints have left
		return more, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.firstErr.get(); err != nil {
		return false, err
	}
	if d.diskLow.Load() { // a trim must free space; the reader continues in a new view, or gets an error
		d.front.releaseOlderPins(d.counters.updateSteps.Load())
	}
	// Dropped chunks may have referred to the log, and an idle store has no next checkpoint.
	if err := d.dropFront("deletion"); err != nil {
		return false, err
	}
	if d.log.Stats().Spares > spareFiles(d.front.maxBytes(d.log.Log), d.log.SegmentBytes()) {
		if err := d.freeSpares(); err != nil {
			return false, err
		}
	}
	db, ok := d.reader.db.(kv.Releaser)
	if !ok {
		return false, nil
	}
	slack := min(slackBytes, d.front.logBytes/4)
	if d.diskLow.Load() { // appends are refused until the file system has the space
		slack = 0
	}
	if more, err = db.Release(slack); err != nil {
		return false, d.firstErr.fail("release disk space", err)
	}
	if !more {
		d.diskLow.Store(false)
	}
	return more, nil
}
