package kv

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"paxos/internal/folder/diskread"
	"paxos/internal/lab/testutil/baddisk"
	"paxos/vfs"
)

// failReads makes the system calls that read a database fail, but not its memory map. The folder gets a second file.
func failReads(t *testing.T, db *boltDB) (set func(fails func(path string, from, to int64) bool)) {
	must(t, os.WriteFile(filepath.Join(filepath.Dir(db.path), "neighbor"), []byte("x"), 0o644))
	disk := &baddisk.FS{FS: vfs.OS{}}
	file, err := disk.OpenRead(db.path)
	must(t, err)
	t.Cleanup(func() { file.Close() })
	db.viewing.Lock() // a slow update begins views of its own
	defer db.viewing.Unlock()
	db.reader = &diskread.File{FS: disk, Path: db.path, Under: file}
	return func(fails func(string, int64, int64) bool) {
		db.viewing.Lock()
		defer db.viewing.Unlock()
		disk.Fails = fails
	}
}

func getOne(tx Tx) error {
	if !bytes.Equal(tx.Get("chunks", key(7)), valueOf(7)) {
		return errors.New("wrong value")
	}
	return nil
}

func TestADatabaseOutlivesAnOutageDuringAView(t *testing.T) {
	db, _ := withLargeValues(t)
	fail := failReads(t, db)
	for _, page := range []int64{0, 2} { // the first that fails
		fail(func(path string, from, _ int64) bool { return path != db.path || from >= page*boltPageBytes })
		began := false
		err := db.View(func(tx Tx) error {
			began = true
			return getOne(tx)
		})
		if !diskread.IsOutage(err) || errors.Is(err, ErrCorrupt) || began != (page > 0) {
			t.Errorf("from page %d on: began: %t, %v", page, began, err)
		}
		fail(nil)
		must(t, errors.Join(db.View(getOne), db.Update(getOne)))
	}
}

func TestAFailedReadInAnUpdateIsDamageOnlyAtABadBlock(t *testing.T) {
	for _, bad := range []bool{false, true} {
		db, _ := withLargeValues(t)
		fail := failReads(t, db)
		err := db.Update(func(tx Tx) error {
			fail(func(path string, _, _ int64) bool { return !bad || path == db.path })
			return getOne(tx)
		})
		if errors.Is(err, ErrCorrupt) != bad || !errors.Is(err, syscall.EIO) {
			t.Errorf("bad block %t: %v", bad, err)
		}
		fail(nil)
		if err := db.View(getOne); errors.Is(err, ErrCorrupt) || !errors.Is(err, syscall.EIO) {
			t.Errorf("bad block %t: afterwards: %v", bad, err)
		}
	}
}

func TestAFaultOfTheMapThatHasPassedIsNoDamage(t *testing.T) {
	db, path := withLargeValues(t)
	whole := used(t, path)
	for _, last := range []int{7, 8} {
		err := db.View(func(tx Tx) error {
			value := tx.Get("chunks", key(7))
			tx.Get("chunks", key(last))
			must(t, os.Truncate(path, 2*boltPageBytes))
			defer func() { must(t, os.WriteFile(path, whole, 0o644)) }()
			return fmt.Errorf("byte %d can be read", value[0])
		})
		if !errors.Is(err, diskread.ErrPassed) || errors.Is(err, ErrCorrupt) {
			t.Error(err)
		}
		must(t, db.View(getOne))
	}
}
