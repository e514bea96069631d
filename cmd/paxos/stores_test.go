package main

import (
	"os"
	"path/filepath"
	"testing"

	"paxos/storage"
	"paxos/wal"
)

// damageLog flips a bit of a record in the middle of a
// store's log, with commits after it, and returns the file.
func damageLog(t *testing.T, dir string) (file string) {
	t.Helper()
	records := recordsIn(t, dir)
	return flip(t, dir, records[len(records)/2].At)
}

// damageLastBatch damages the last batch of a store's log, and removes the marker of the clean close.
func damageLastBatch(t *testing.T, dir string) {
	t.Helper()
	records := recordsIn(t, dir)
	last := records[len(records)-1].At
	file := flip(t, dir, last)
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	ok(t, err)
	defer f.Close()
	_, err = f.WriteAt(make([]byte, 32), last.Offset+records[len(records)-1].Bytes+32) // the clean close
	ok(t, err)
}

func recordsIn(t *testing.T, dir string) (records []wal.Found) {
	t.Helper()
	log := filepath.Join(dir, "log")
	ok(t, wal.Inspect(wal.Options{Dir: log}, wal.Position{}, func(f wal.Found) error {
		if f.Kind == wal.KindRecord {
			records = append(records, f)
		}
		return nil
	}))
	if len(records) < 10 {
		t.Fatalf("only %d records in the log in %s: want some before and after the damage", len(records), dir)
	}
	return records
}

// flip flips a bit of the record at a position, and returns its file.
func flip(t *testing.T, dir string, at wal.Position) (file string) {
	t.Helper()
	file = wal.SegmentPath(filepath.Join(dir, "log"), at.Segment)
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	ok(t, err)
	defer f.Close()
	b := make([]byte, 1)
	_, err = f.ReadAt(b, at.Offset+9)
	ok(t, err)
	b[0] ^= 4
	_, err = f.WriteAt(b, at.Offset+9)
	ok(t, err)
	return file
}

// mustNotVote checks that a newly created store cannot vote
// as the old one: it has a new ID, and no promises or votes.
func mustNotVote(t *testing.T, dir string, old storage.Identity) storage.Identity {
	t.Helper()
	id, err := storage.ReadIdentity(dir)
	ok(t, err)
	if id.ID == old.ID && id.Cluster == old.Cluster || id.Store == old.Store {
		t.Errorf("the old store was %s, the new one is %s: it could vote", old, id)
	}
	store, restored, err := storage.Open(storage.Options{Dir: dir, Want: storage.Identity{Cluster: id.Cluster, Role: id.Role, ID: id.ID}})
	ok(t, err)
	if !restored.Promised.IsZero() || len(restored.Votes)+len(restored.Pins) > 0 || restored.Round != 0 {
		t.Errorf("the store has promise %s, %d votes, %d pins, round %d", restored.Promised, len(restored.Votes), len(restored.Pins), restored.Round)
	}
	ok(t, store.Close(nil))
	return id
}
