package wal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"paxos/internal/folder/diskread"
	"paxos/vfs"
)

// ReplayJournal writes the copies in the journal in dir, if there is one, to their logs, and deletes
// them. None of these logs may be open. If one is missing or fails, the journal is kept. If copies
// are damaged, the others are written, and Open refuses all the logs as damaged; see Salvage.
// If copies cannot be read, the journal is kept, and the error matches ErrCorrupt; see OpenJournal.
func ReplayJournal(fsys vfs.FS, dir string) error {
	if _, err := fsys.Size(filepath.Join(dir, journalStartName)); absent(err) {
		return nil
	}
	lock, kept, err := lockAndReplay(fsys, dir)
	if err != nil {
		return err
	}
	if kept != nil {
		return errors.Join(kept.damage, lock.Close())
	}
	return lock.Close()
}

// CheckJournal returns what Check finds in the copies of the journal in dir, for a
// caller that reports it before the replay. The report is zero if no log needs the journal.
func CheckJournal(fsys vfs.FS, dir string) (Report, error) {
	linked, start, err := readJournal(fsys, dir)
	if absent(err) || err == nil && len(linked) == 0 {
		return Report{}, nil
	}
	if err != nil {
		return Report{}, err
	}
	return Check(start.options(fsys, dir), start.From, nil)
}

// readJournal returns the names of the files for a journal's linked logs and, if there are any, its start.
func readJournal(fsys vfs.FS, dir string) (linked []string, start journalStart, err error) {
	names, err := fsys.List(dir)
	linked = slices.DeleteFunc(names, func(name string) bool { return filepath.Ext(name) != kindLinked })
	if err == nil && len(linked) > 0 {
		start, err = readFixed[journalStart](fsys, filepath.Join(dir, journalStartName))
	}
	return linked, start, err
}

// options returns the options for reading the copies of the journal in dir.
func (s journalStart) options(fsys vfs.FS, dir string) Options {
	return Options{FS: fsys, Dir: filepath.Join(dir, journalLogName), LogID: s.Journal}
}

// lockAndReplay returns the lock of a journal's folder, which is then empty unless the journal is kept.
func lockAndReplay(fsys vfs.FS, dir string) (lock io.Closer, kept *keptJournal, err error) {
	// As a mere parent of the log, the folder would be open to other users.
	if err = fsys.MkdirAll(dir); err == nil {
		err = fsys.MkdirAll(filepath.Join(dir, journalLogName))
	}
	if err == nil {
		lock, err = fsys.Lock(filepath.Join(dir, lockName))
	}
	if err != nil {
		return nil, nil, fmt.Errorf("wal: open the journal in %s: %w", dir, err)
	}
	if kept, err = replayJournal(fsys, dir); err == nil && kept == nil {
		err = clearJournal(fsys, dir)
	}
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("wal: replay the journal in %s: %w", dir, err), lock.Close())
	}
	return lock, kept, nil
}

// replayJournal makes the logs independent of the journal, or returns it if it must be kept.
func replayJournal(fsys vfs.FS, dir string) (*keptJournal, error) {
	names, start, err := readJournal(fsys, dir)
	if err != nil || len(names) == 0 {
		return nil, err
	}
	copies, err := readCopies(fsys, dir, start)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		linked := filepath.Join(dir, name)
		if err := replayLog(fsys, linked, start.Journal, copies); err != nil {
			return nil, fmt.Errorf("%w; make that log available, or delete %s to give it up", err, linked)
		}
	}
	if copies.unread == nil {
		return nil, nil
	}
	return &keptJournal{fs: fsys, dir: dir, start: start, damage: copies.unread, copies: copies, asked: map[uint64]bool{}}, nil
}

// replayLog makes one log independent of a journal. linked is the file with its path.
func replayLog(fsys vfs.FS, linked string, journal uint64, copies journalCopies) error {
	relative, err := readChecked(fsys, linked)
	if err != nil {
		return err
	}
	log := filepath.Join(filepath.Dir(linked), string(relative))
	switch link, err := readFixed[linkFile](fsys, linkPath(log)); {
	case absent(err): // not linked yet, or not any more; if the folder is missing, its sync fails
	case err != nil:
		return err
	case link.Journal != journal:
		return corrupt(linkPath(log), 0, "the log is linked to another journal")
	default:
		if err := writeCopies(fsys, log, copies.byLink[link.Number]); err != nil {
			return err
		}
		if copies.unread != nil { // the log stays linked (invariant 2)
			return nil
		}
		if copies.incomplete { // before the link is removed, which would let the log open (invariant 2)
			if err := forgetEnd(fsys, log); err != nil {
				return err
			}
		}
	}
	return removeInOrder(fsys, linkPath(log), linked)
}

// batchCopy is a batch in the journal.
type batchCopy struct {
	at     Position
	frames []byte
}

// journalCopies are the copies in a journal.
type journalCopies struct {
	byLink     map[uint64][]batchCopy
	incomplete bool  // the journal is damaged, and it is unknown which logs have lost copies
	unread     error // the damage of a block that could not be read; nil: there was none
}

// readCopies returns the intact copies. Only those in a log's last segment are
// needed, because it syncs a segment before it leaves it.
func readCopies(fsys vfs.FS, dir string, start journalStart) (journalCopies, error) {
	copies := map[uint64][]batchCopy{}
	o := start.options(fsys, dir)
	add := func(at Position, typ uint8, payload []byte) error {
		var h copyHeader
		n, err := binary.Decode(payload, order, &h)
		if err != nil || typ != typeCopy || h.At.Offset < headerBytes || h.At.Offset > MaxSegmentBytes {
			return corrupt(SegmentPath(o.Dir, at.Segment), at.Offset, "not the copy of a batch")
		}
		if earlier := copies[h.Link]; len(earlier) > 0 && earlier[0].at.Segment != h.At.Segment {
			delete(copies, h.Link)
		}
		copies[h.Link] = append(copies[h.Link], batchCopy{h.At, bytes.Clone(payload[n:])})
		return nil
	}
	_, damage := Check(o, start.From, add)
	if !errors.Is(damage, ErrCorrupt) || errors.As(damage, new(foreignError)) {
		return journalCopies{byLink: copies}, damage
	}
	clear(copies)
	unread, err := replayIntact(o, start.From, add)
	if diskread.IsBadBlock(damage) { // even if the second pass could read it: only Check shows that nothing is missing
		unread = damage
	}
	return journalCopies{byLink: copies, incomplete: true, unread: unread}, err
}

// writeCopies makes batches of one segment durable in the log in dir.
func writeCopies(fsys vfs.FS, dir string, copies []batchCopy) error {
	if len(copies) == 0 {
		return nil
	}
	file, err := fsys.Open(SegmentPath(dir, copies[0].at.Segment))
	if absent(err) {
		return nil // the log has dropped it, or Open will miss it
	} else if err != nil {
		return err
	}
	for _, c := range copies {
		if _, err := file.WriteAt(c.frames, c.at.Offset); err != nil {
			return errors.Join(err, file.Close())
		}
	}
	return cmp.Or(file.Sync(), file.Close())
}

// clearJournal deletes a journal that no log needs. Its start goes first, so that no part of it is replayed.
func clearJournal(fsys vfs.FS, dir string) error {
	if err := fsys.SyncDir(dir); err != nil { // no log must seem linked again
		return err
	}
	if err := removeInOrder(fsys, filepath.Join(dir, journalStartName)); err != nil {
		return err
	}
	files, err := Files(fsys, filepath.Join(dir, journalLogName))
	for _, f := range files {
		err = cmp.Or(err, fsys.Remove(f.Path))
	}
	return err
}
