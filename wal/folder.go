package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"paxos/vfs"
)

// File name suffixes in the log's folder. The rest of the name is the segment number in 16 hex
// digits. Files with other names are ignored.
const (
	kindSegment = ".wal"   // a segment
	kindSpare   = ".spare" // reused for a new segment; has the number of its old one
	kindNew     = ".new"   // not completed
	lockName    = "lock"
)

// NoteName is a file in a log's folder that belongs to the log's user. It has the name of an unfinished
// segment, so the releases that do not know it delete it, durably, before they write to the log. If the
// file exists, none of them has written to the log since the file was written.
const NoteName = "ffffffffffffffff" + kindNew

// entry is a file in the log's folder.
type entry struct {
	id   uint64
	size int64
}

func filePath(dir string, id uint64, kind string) string {
	return filepath.Join(dir, fmt.Sprintf("%016x%s", id, kind))
}

// folder lists the files of the log by suffix, in ascending order.
type folder map[string][]entry

// listTries limits how often a folder is listed. A reader without the lock sees the writer rename files.
const listTries = 10

func readFolder(fsys vfs.FS, dir string) (f folder, err error) {
	for range listTries {
		if f, err = listFolder(fsys, dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return f, err
}

func listFolder(fsys vfs.FS, dir string) (folder, error) {
	names, err := fsys.List(dir)
	if err != nil {
		return nil, fmt.Errorf("wal: list %s: %w", dir, err)
	}
	f := folder{}
	for _, name := range names {
		id, kind, ok := parseName(name)
		if !ok {
			continue
		}
		size, err := fsys.Size(filepath.Join(dir, name))
		if err != nil {
			return nil, fmt.Errorf("wal: size of %s: %w", filepath.Join(dir, name), err)
		}
		f[kind] = append(f[kind], entry{id: id, size: size})
	}
	return f, nil
}

func parseName(name string) (id uint64, kind string, ok bool) {
	kind = filepath.Ext(name)
	digits := strings.TrimSuffix(name, kind)
	if name == NoteName || len(digits) != 16 || kind != kindSegment && kind != kindSpare && kind != kindNew {
		return 0, "", false
	}
	id, err := strconv.ParseUint(digits, 16, 64)
	return id, kind, err == nil && fmt.Sprintf("%016x", id) == digits && (id != linkID || kind != kindSegment)
}

// splitAt splits the segments into those no longer needed, those kept from number keep on (none
// if it is 0), and those to read, which start at from. There must be no gap in the last two.
func (f folder) splitAt(dir string, from Position, keep uint64) (before, kept, read []entry, err error) {
	segments, begin := f[kindSegment], max(from.Segment, 1)
	first := begin
	if keep > 0 {
		first = min(keep, begin)
	}
	i := 0
	for i < len(segments) && segments[i].id < first {
		i++
	}
	before, needed := segments[:i], segments[i:]
	if len(segments) == 0 && from.IsZero() {
		return nil, nil, nil, nil
	}
	if len(needed) == 0 || needed[len(needed)-1].id < begin {
		return nil, nil, nil, corrupt(filePath(dir, begin, kindSegment), 0,
			"the segment is missing: the log ends before %v, where reading begins", from)
	}
	for i, e := range needed {
		if want := first + uint64(i); e.id != want {
			return nil, nil, nil, corrupt(filePath(dir, want, kindSegment), 0,
				"the segment is missing, but segment %d is there", e.id)
		}
	}
	return before, needed[:begin-first], needed[begin-first:], nil
}
