package wal

import (
	"cmp"
	"fmt"
	"sync"

	"paxos/vfs"
)

// keptJournal is the journal of an earlier process, with copies that could not be read. They may be the only ones.
//
// Invariant: a log stays linked to it until all copies were read, or the log's user has their records from
// elsewhere. Meanwhile only Salvage opens the log, so nothing else is written where the copies belong.
type keptJournal struct {
	fs     vfs.FS
	dir    string
	start  journalStart
	damage error // why it was kept

	mu     sync.Mutex
	copies journalCopies
	asked  map[uint64]bool // the links for which Replay was called since the copies were last read
}

// Replay completes the log in dir, if it needs copies that OpenJournal could not read. The error matches ErrCorrupt while
// they cannot be read. The log may be open, but must not drop segments meanwhile. A nil Journal has no copies.
func (j *Journal) Replay(dir string) error {
	link, needed, err := j.keptLink(dir)
	if !needed {
		return err
	}
	k := j.kept
	copies, err := k.read(link)
	if err := cmp.Or(err, copies.unread); err != nil {
		return err
	}
	return replayLog(k.fs, filePath(k.dir, link, kindLinked), k.start.Journal, copies)
}

// Release gives up such copies. The caller must never replay that log from a position before its salvage again.
func (j *Journal) Release(dir string) error {
	link, needed, err := j.keptLink(dir)
	if !needed {
		return err
	}
	return removeInOrder(j.kept.fs, linkPath(dir), filePath(j.dir, link, kindLinked))
}

// keptLink reports whether the journal is kept for the log in dir, and returns the number of its link.
func (j *Journal) keptLink(dir string) (number uint64, needed bool, err error) {
	if j == nil || j.kept == nil {
		return 0, false, nil
	}
	link, err := readFixed[linkFile](j.kept.fs, linkPath(dir))
	if absent(err) {
		return 0, false, nil
	}
	return link.Number, err == nil && link.Journal == j.kept.start.Journal, err
}

// read returns the copies. It reads the journal only for a link that has seen the last
// result, because a thousand logs may ask, and a bad block can take a disk seconds.
func (k *keptJournal) read(link uint64) (journalCopies, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.copies.unread != nil && k.asked[link] {
		copies, err := readCopies(k.fs, k.dir, k.start)
		if err != nil {
			return journalCopies{}, err
		}
		clear(k.asked)
		if !copies.incomplete { // other damage is left to the next start, when no log is open
			k.copies = copies
		}
	}
	k.asked[link] = true
	return k.copies, nil
}

// checkLink is CheckUnlinked for a log that is being opened. One that needs a kept journal is unread instead.
func (l *Log) checkLink(j *Journal) error {
	_, needed, err := j.keptLink(l.dir)
	if !needed {
		return cmp.Or(err, CheckUnlinked(l.fs, l.dir))
	}
	l.unread = fmt.Errorf("wal: %s needs its journal: %w", l.dir, j.kept.damage)
	return nil
}
