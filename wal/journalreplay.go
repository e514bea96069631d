package wal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"paxos/vfs"
)

// ReplayJournal writes the copies in the journal in dir, if there is one, to their logs, and deletes
// them. logs must name the folders of all these logs, none of which may be open; other folders are
// ignored. A linked log that is not named cannot be opened any more.
func ReplayJournal(fsys vfs.FS, dir string, logs []string) error {
	if _, err := fsys.Size(filepath.Join(dir, journalStartName)); absent(err) {
		return nil
	}
	lock, err := lockAndReplay(fsys, dir, logs)
	if err != nil {
		return err
	}
	return lock.Close()
}

// lockAndReplay returns the lock of a journal's folder, which is then empty.
func lockAndReplay(fsys vfs.FS, dir string, logs []string) (lock io.Closer, err error) {
	if err = fsys.MkdirAll(filepath.Join(dir, journalLogName)); err == nil {
		lock, err = fsys.Lock(filepath.Join(dir, lockName))
	}
	if err != nil {
		return nil, fmt.Errorf("wal: open the journal in %s: %w", dir, err)
	}
	if err = replayJournal(fsys, dir, logs); err == nil {
		err = clearJournal(fsys, dir)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("wal: replay the journal in %s: %w", dir, err), lock.Close())
	}
	return lock, nil
}

// replayJournal makes the logs independent of the journal.
func replayJournal(fsys vfs.FS, dir string, logs []string) error {
	start, err := readFixed[journalStart](fsys, filepath.Join(dir, journalStartName))
	if absent(err) {
		return nil
	} else if err != nil {
		return err
	}
	copies, damage := readCopies(fsys, dir, start)
	for _, log := range logs {
		switch link, err := readFixed[linkFile](fsys, linkPath(log)); {
		case absent(err), errors.Is(err, ErrCorrupt), err == nil && link.Journal != start.Journal:
			// It needs no copies, or stays refused.
		case err != nil || damage != nil:
			return cmp.Or(err, damage)
		default:
			if err := writeCopies(fsys, log, copies[link.Number]); err != nil {
				return err
			}
			if err := fsys.Remove(linkPath(log)); err != nil {
				return err
			}
		}
		// Also if there is no link: a process may have been killed before the removal was durable.
		if err := fsys.SyncDir(log); err != nil && !absent(err) {
			return err
		}
	}
	return nil
}

// batchCopy is a batch in the journal.
type batchCopy struct {
	at     Position
	frames []byte
}

// readCopies returns the copies by link. Only those in a log's last segment are
// needed, because it syncs a segment before it leaves it.
func readCopies(fsys vfs.FS, dir string, start journalStart) (map[uint64][]batchCopy, error) {
	copies := map[uint64][]batchCopy{}
	o := Options{FS: fsys, Dir: filepath.Join(dir, journalLogName), LogID: start.Journal}
	_, err := Check(o, start.From, func(at Position, typ uint8, payload []byte) error {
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
	})
	return copies, err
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
	if err := fsys.Remove(filepath.Join(dir, journalStartName)); err != nil && !absent(err) {
		return err
	}
	if err := fsys.SyncDir(dir); err != nil {
		return err
	}
	files, err := Files(fsys, filepath.Join(dir, journalLogName))
	for _, f := range files {
		err = cmp.Or(err, fsys.Remove(f.Path))
	}
	return err
}
