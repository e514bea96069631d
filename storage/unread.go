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
func (s *Store) keepUnread(next *state) {
	next.Covers = s.last.Covers
	next.bindings = s.last.bindings
}

// Unread reports whether the store is recovering only because of blocks that Open could not read.
func (s *Store) Unread() bool {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	return s.unread && !s.last.recovering
}

// ReadAgain reads the log of a store that is Unread. If it is whole, the result has all votes and bindings that
// the store had. They may not be durable, so the caller records those that it lacks. The result is nil otherwise.
// ReadAgain belongs to the goroutine that calls Checkpoint. An error is permanent (rule 9).
func (s *Store) ReadAgain() (*Restored, error) {
	if err := s.firstErr.get(); err != nil || !s.Unread() {
		return nil, err
	}
	s.databaseMu.Lock()
	last := s.last
	s.databaseMu.Unlock()
	r := newReplayedState()
	r.checkpoint(last, nil)
	err := s.journal.Replay(s.logDir())
	if err == nil {
		err = s.checkLog(last.Covers, r.record, r.gap)
	}
	switch err = classify(err); {
	case err == nil:
		return new(r.done(wal.Report{})), nil
	case errors.Is(err, ErrCorrupt), errors.Is(err, fs.ErrNotExist), vfs.TooManyFiles(err):
		return nil, nil
	}
	return nil, s.firstErr.fail("read the log again", err)
}

// releaseJournal gives up the copies that the journal could not read, when
// the last transaction has moved the replay past them. The caller holds databaseMu.
func (s *Store) releaseJournal() error {
	const doing = "give up the unreadable copies in the journal"
	if s.journal == nil || !s.log.Unread() {
		return nil
	}
	// Damage can undo the last transaction (see readDatabase), and only the link shows that the older log is incomplete.
	if err := s.writeState(doing, s.last); err != nil {
		return err
	}
	if err := s.journal.Release(s.logDir()); err != nil {
		return s.firstErr.fail(doing, err)
	}
	return nil
}
