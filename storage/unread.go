package storage

import (
	"errors"
	"io/fs"

	"paxos/vfs"
	"paxos/wal"
)

// A voter's log may have blocks that cannot be read at its start, although they are intact. If
// that happens to a majority, they hold the only copies of acknowledged values.
//
// Invariant: after such a salvage, the position at which a replay begins stays before these blocks, until a
// checkpoint has replaced their votes (Checkpoint.Recovered). So their segments are kept, and
// each start and each tool reads them again. A start either finds the log whole, or salvages it again.

// keepUnread makes the next state keep that invariant. New bindings stay
// in the log alone, because earlier ones in the unread blocks take precedence.
func (d *Database) keepUnread(next *state) {
	next.Covers = d.last.Covers
	next.bindings = d.last.bindings
}

// Unread reports whether the store is recovering only because of blocks that Open could not read.
func (d *Database) Unread() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.unread && !d.last.recovering
}

// ReadAgain reads the log of a store that is Unread. If it is whole, the result has all votes and bindings that
// the store had. They may not be durable, so the caller records those that it lacks. The result is nil otherwise.
// ReadAgain belongs to the goroutine that calls Checkpoint. An error is permanent (rule 9).
func (d *Database) ReadAgain() (*Restored, error) {
	if err := d.firstErr.get(); err != nil || !d.Unread() {
		return nil, err
	}
	last := d.lastState()
	r := newReplay(last, nil)
	err := d.log.journal.Replay(d.files.logDir())
	if err == nil {
		err = d.reader.checkLog(last.Covers, r.Record, r.gap)
	}
	switch err = classify(err); {
	case err == nil:
		return new(r.Done(wal.Report{})), nil
	case errors.Is(err, ErrCorrupt), errors.Is(err, fs.ErrNotExist), vfs.TooManyFiles(err):
		return nil, nil
	}
	return nil, d.firstErr.fail("read the log again", err)
}

// releaseJournal gives up the copies that the journal could not read, when
// the last transaction has moved the replay past them. The caller holds mu.
func (d *Database) releaseJournal() error {
	const doing = "give up the unreadable copies in the journal"
	if d.log.journal == nil || !d.log.Unread() {
		return nil
	}
	// Damage can undo the last transaction (see Database.open), and only the link shows that the older log is incomplete.
	if err := d.writeState(doing, d.last); err != nil {
		return err
	}
	if err := d.log.journal.Release(d.files.logDir()); err != nil {
		return d.firstErr.fail(doing, err)
	}
	return nil
}
