package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/folder/pages"
)

// wantRepair checks that Check reports one repair, and that the file is whole after it.
func wantRepair(t *testing.T, db *boltDB) {
	t.Helper()
	for _, want := range []bool{true, false} {
		db.proven.Store(false)
		if repaired, err := db.Check(); err != nil || (repaired != nil) != want {
			t.Fatalf("repaired: %v, want %t; error: %v", repaired, want, err)
		}
	}
}

func garble(t *testing.T, db *boltDB, page uint64) {
	_, err := db.file.WriteAt(bytes.Repeat([]byte("x"), boltPageBytes), int64(page)*boltPageBytes)
	must(t, err)
}

func TestTheMetaPagesAndTheFreeListOfAnOpenDatabaseAreRepaired(t *testing.T) {
	db, path := withLargeValues(t)
	deleteBelow(t, db, 36)
	whole := used(t, path)
	list := newest(whole).Freelist
	for _, page := range []uint64{0, 1, list, list + 1} {
		garble(t, db, page)
		wantRepair(t, db)
		if !bytes.Equal(used(t, path), whole) {
			t.Errorf("page %d: the file differs", page)
		}
	}
}

func TestAnOpenDatabaseNeverGoesBackATransaction(t *testing.T) {
	db, _ := withLargeValues(t)
	for n, transaction := range []func(func(Tx) error) error{db.View, db.Update} {
		deleteBelow(t, db, n+1)
		garble(t, db, db.committed.Load()%2)
		must(t, transaction(func(tx Tx) error {
			if tx.Get("chunks", key(n)) != nil {
				t.Errorf("value %d is back", n)
			}
			return nil
		}))
		wantRepair(t, db)
	}
}

func TestAMetaPageThatWasDamagedBeforeTheStartIsReplaced(t *testing.T) {
	db, path := withLargeValues(t)
	garble(t, db, 1)
	must(t, db.Close())
	db = open(t, OpenBolt, path).(*boltDB)
	wantRepair(t, db)
	wantValues(t, path, metaPage(1), 0)
}

// freeLivePage changes a number in the free list of a meta page to that of the next page, which is
// within a value. The list stays in order, so that it looks intact.
func freeLivePage(t *testing.T, db *boltDB, number int) {
	image := used(t, db.path)
	meta, err := pages.DecodeMeta(image[number*boltPageBytes+boltHeader:])
	must(t, err)
	live := uint64(bytes.Index(image, valueOf(39))/boltPageBytes + 5)
	list := int(meta.Freelist) * boltPageBytes
	at := list + boltHeader
	for end := at + 8*int(binary.NativeEndian.Uint16(image[list+10:])); at+8 < end && binary.NativeEndian.Uint64(image[at:]) < live; {
		at += 8
	}
	_, err = db.file.WriteAt(binary.NativeEndian.AppendUint64(nil, live), int64(at))
	must(t, err)
}

func TestReleaseNeverPunchesALivePageThatAFreeListNames(t *testing.T) {
	for _, restart := range []bool{false, true} {
		db, path := withLargeValues(t)
		deleteBelow(t, db, 36)
		deleteBelow(t, db, 36)
		must(t, db.proveFreelist())
		freeLivePage(t, db, 0)
		freeLivePage(t, db, 1)
		if restart {
			must(t, db.Close())
			db = open(t, OpenBolt, path).(*boltDB)
		}
		releaseAll(t, db, 0)
		if !bytes.Contains(used(t, path), valueOf(39)) {
			t.Errorf("restart %t: the value has changed", restart)
		}
		if repaired, err := db.Check(); errors.Is(err, ErrCorrupt) != restart || (repaired == nil) != restart {
			t.Errorf("restart %t: repaired: %v; error: %v", restart, repaired, err)
		}
		if err := db.Update(func(Tx) error { return nil }); errors.Is(err, ErrCorrupt) != restart {
			t.Errorf("restart %t: a commit: %v", restart, err)
		}
	}
}

// A page beyond the end of the file faults like one that the disk cannot read.
func TestAnUnreadablePageOfALargeValueLeavesTheTreesIntact(t *testing.T) {
	db, path := withLargeValues(t)
	for _, within := range []bool{true, false} {
		whole := used(t, path)
		err := db.View(func(tx Tx) error {
			value := tx.Get("chunks", key(7))
			if !within {
				tx.Get("chunks", key(8))
			}
			must(t, os.Truncate(path, int64(reflect.ValueOf(value).Pointer()-db.db.Info().Data)))
			if bytes.Equal(value, valueOf(7)) || value[len(value)-1] != 0 {
				t.Error("the value can be read")
			}
			return nil
		})
		if errors.Is(err, syscall.EIO) != within || errors.Is(err, ErrCorrupt) == within || strings.Contains(err.Error(), "nil pointer") {
			t.Errorf("within the last value: %t: %v", within, err)
		}
		must(t, os.WriteFile(path, whole, 0o644))
	}
}
