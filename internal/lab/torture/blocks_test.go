package torture

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/wal"
)

// storeFiles returns the files of a small store by their names, and the end of its
// log. The log has a prepared segment, and the database has a block of zeros.
func storeFiles(t *testing.T) (files map[string][]byte, end wal.Position) {
	dir := t.TempDir()
	log, _, err := wal.Open(wal.Options{Dir: filepath.Join(dir, datadir.Log), LogID: 1, SegmentBytes: 4 * blockBytes}, wal.Position{}, nil)
	ok(t, err)
	defer log.Close()
	for range 20 {
		var b wal.Batch
		b.Add(1, bytes.Repeat([]byte("v"), 1000))
		end, err = log.Commit(&b)
		ok(t, err)
	}
	ok(t, log.Prepare())
	files = map[string][]byte{
		datadir.Identity: []byte("server 1\n"),
		datadir.Database: slices.Concat(bytes.Repeat([]byte("a"), blockBytes), make([]byte, blockBytes), bytes.Repeat([]byte("b"), blockBytes)),
	}
	for segment := range end.Segment + 1 {
		name := wal.SegmentPath(datadir.Log, segment+1)
		files[name], err = os.ReadFile(filepath.Join(dir, name))
		ok(t, err)
	}
	return files, end
}

func TestDamageChangesOneUsedBlockInEveryWayAndPlace(t *testing.T) {
	files, end := storeFiles(t)
	last, prepared := wal.SegmentPath(datadir.Log, end.Segment), wal.SegmentPath(datadir.Log, end.Segment+1)
	store, all := t.TempDir(), ""
	ok(t, os.Mkdir(filepath.Join(store, datadir.Log), 0o755))
	for seed := range uint64(100) {
		for name, data := range files {
			ok(t, os.WriteFile(filepath.Join(store, name), data, 0o644))
		}
		open := seed%4 == 0
		what, err := damageBlock(store, open, seeded(seed))
		ok(t, err)
		all += what + "\n"
		changed := 0
		for name, before := range files {
			after, err := os.ReadFile(filepath.Join(store, name))
			ok(t, err)
			if len(after) != len(before) {
				changed++
				if open || len(after) > len(before) || name == last && int64(len(after)) >= end.Offset {
					t.Errorf("%s: %s has %d bytes", what, name, len(after))
				}
			}
			for at := 0; at < len(after); at += blockBytes {
				to := min(at+blockBytes, len(after))
				if bytes.Equal(before[at:to], after[at:to]) {
					continue
				}
				changed++
				if name == prepared || name == last && int64(at) >= end.Offset || name == datadir.Database && at == blockBytes {
					t.Errorf("%s: the block at %d of %s is not used", what, at, name)
				}
			}
		}
		if changed != 1 {
			t.Errorf("%s: %d changes", what, changed)
		}
	}
	delete(files, prepared)
	for _, word := range slices.AppendSeq([]string{"garbled", "zeroed", "copied", "flipped", "truncated", last + " (the last one)"}, maps.Keys(files)) {
		if !strings.Contains(all, word) {
			t.Errorf("%s was never drawn", word)
		}
	}
}
