package kv

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/folder/pages"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/needs"
)

const (
	releaseValues = 40
	valueBytes    = 128 << 10
)

func valueOf(n int) []byte { return bytes.Repeat([]byte{byte(n + 1)}, valueBytes) }

// withLargeValues returns a database with releaseValues large values.
func withLargeValues(t *testing.T) (db *boltDB, path string) {
	needs.Linux(t, "only Linux punches holes")
	path = filepath.Join(t.TempDir(), "db")
	db = open(t, OpenBolt, path).(*boltDB)
	t.Cleanup(func() { db.Close() })
	must(t, db.Update(func(tx Tx) (err error) {
		for n := range releaseValues {
			err = errors.Join(err, tx.Put("chunks", key(n), valueOf(n)))
		}
		return err
	}))
	return db, path
}

func deleteBelow(t *testing.T, db DB, end int) {
	must(t, db.Update(func(tx Tx) (err error) {
		for n := range end {
			err = errors.Join(err, tx.Delete("chunks", key(n)))
		}
		return err
	}))
}

// releaseAll calls Release until it has finished, and returns the size of the database in values.
func releaseAll(t *testing.T, db *boltDB, slack int64) int {
	for steps, more := 0, true; more; steps++ {
		var err error
		if more, err = db.Release(slack); err != nil || steps > 10 {
			t.Errorf("step %d: %v", steps, err)
			break
		}
	}
	size, _ := db.Size()
	return int(size / valueBytes)
}

// wantValues walks a transaction in the file, which must have the values from first on.
func wantValues(t *testing.T, path string, meta func(*pages.File) (pages.Meta, error), first int) {
	t.Helper()
	data, err := os.Open(path)
	must(t, err)
	defer data.Close()
	info, err := data.Stat()
	must(t, err)
	file := pages.New(path, data, info.Size())
	m, err := meta(file)
	must(t, err)
	w, n := file.Walk(m, func(p pages.Problem) { t.Error(p) }), first
	must(t, w.Each(w.Root(), nil, func(bucket *pages.Element) error {
		tree, err := bucket.Tree()
		must(t, err)
		return w.Values(tree, nil, func(e *pages.Element) error {
			value, err := e.Value(nil)
			if !bytes.Equal(value, valueOf(n)) {
				t.Errorf("transaction %d: value %d has changed", m.Transaction, n)
			}
			n++
			return err
		})
	}))
	if w.Rest(); n != releaseValues {
		t.Errorf("transaction %d: the values end at %d", m.Transaction, n)
	}
}

func metaPage(number int) func(*pages.File) (pages.Meta, error) {
	return func(f *pages.File) (pages.Meta, error) { return f.MetaPage(number) }
}

func TestReleaseKeepsWhatEitherMetaPageNeeds(t *testing.T) {
	db, path := withLargeValues(t)
	deleteBelow(t, db, 32) // transaction 3, in meta page 1
	deleteBelow(t, db, 36) // too little for an empty commit
	if size := releaseAll(t, db, 0); size != 8 {
		t.Errorf("the file takes the space of %d values, want 8", size)
	}
	wantValues(t, path, metaPage(1), 32)
	wantValues(t, path, metaPage(0), 36)
}

func TestReleaseMovesTheOlderMetaPageOfAnIdleDatabaseOn(t *testing.T) {
	db, path := withLargeValues(t)
	deleteBelow(t, db, 36)
	if size := releaseAll(t, db, 0); size != 4 {
		t.Errorf("the file takes the space of %d values, want 4", size)
	}
	wantValues(t, path, metaPage(0), 36)
	wantValues(t, path, metaPage(1), 36)
}

func TestReleaseLeavesSlack(t *testing.T) {
	db, _ := withLargeValues(t)
	deleteBelow(t, db, 20)
	if size := releaseAll(t, db, 24*valueBytes); size < releaseValues {
		t.Errorf("the file takes the space of only %d values", size)
	}
}

func TestReleaseKeepsAPinnedView(t *testing.T) {
	db, path := withLargeValues(t)
	deleteBelow(t, db, 10)
	pin, err := db.Pin()
	must(t, err)
	deleteBelow(t, db, 36)
	if size := releaseAll(t, db, 0); size > 31 {
		t.Errorf("the file takes the space of %d values, but the pin needs 30", size)
	}
	wantValues(t, path, func(*pages.File) (pages.Meta, error) { return pages.DecodeMeta(pin.Meta) }, 10)
	pin.Release()
	if size := releaseAll(t, db, 0); size != 4 {
		t.Errorf("without the pin, the file takes the space of %d values, want 4", size)
	}
}

func TestReleaseWaitsForAnOlderView(t *testing.T) {
	db, _ := withLargeValues(t)
	released := make(chan int, 1)
	must(t, db.View(func(tx Tx) error {
		deleteBelow(t, db, 36)
		deleteBelow(t, db, 36) // now neither meta page needs the values
		go func() { released <- releaseAll(t, db, 0) }()
		ensure.Soon(t, "Release waits for the view, or has returned", func() bool {
			viewing := &db.viewing
			if !viewing.TryRLock() { // it fails once a writer waits
				return true
			}
			viewing.RUnlock()
			return len(released) > 0
		})
		for n := range releaseValues {
			if !bytes.Equal(tx.Get("chunks", key(n)), valueOf(n)) {
				t.Errorf("value %d has changed within a view", n)
			}
		}
		return nil
	}))
	if size := <-released; size != 4 {
		t.Errorf("after the view, the file takes the space of %d values, want 4", size)
	}
}

func TestReleaseDoesNotBelieveADamagedFreeList(t *testing.T) {
	db, path := withLargeValues(t)
	deleteBelow(t, db, 36)
	deleteBelow(t, db, 36)
	_, err := db.file.WriteAt(make([]byte, 8), int64(newest(used(t, path)).Freelist)*boltPageBytes+boltHeader)
	must(t, err)
	if size := releaseAll(t, db, 0); size < releaseValues {
		t.Errorf("the file takes the space of only %d values", size)
	}
}
