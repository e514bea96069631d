package storage

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/vfs"
	"paxos/wal"
)

// undoTransaction damages the newer meta page of a closed store, so that bbolt goes back one transaction.
func undoTransaction(t *testing.T, dir string) {
	const transactionAt = 16 + 48
	data := image(t, dir)
	newer := 0
	if binary.NativeEndian.Uint64(data[4096+transactionAt:]) > binary.NativeEndian.Uint64(data[transactionAt:]) {
		newer = 4096
	}
	data[newer+transactionAt] ^= 1
	plantImage(t, dir, data, 16<<20)
}

// zeroLog overwrites the first block of each segment.
func zeroLog(t *testing.T, dir string) {
	paths, err := filepath.Glob(filepath.Join(dir, datadir.Log, "*.wal"))
	must(t, err)
	for _, path := range paths {
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		must(t, err)
		_, err = file.WriteAt(make([]byte, 4096), 0)
		must(t, errors.Join(err, file.Close()))
	}
}

func TestAnUndoneTransactionLowersNoPromise(t *testing.T) {
	// Each writes the last transaction, and returns the round that it has recorded.
	for name, last := range map[string]func(*testing.T, *world) uint64{
		"a checkpoint of a high ballot": func(t *testing.T, w *world) uint64 {
			must(t, w.commit(&protocol.Promised{Ballot: ballot(promiseReach + 1)}))
			must(t, w.save(w.freeze(0)))
			return promiseReach + 1
		},
		"a checkpoint": func(t *testing.T, w *world) uint64 {
			must(t, w.commit(&protocol.Promised{Ballot: ballot(promiseReach)}))
			must(t, w.save(w.freeze(0)))
			return promiseReach
		},
		"a salvage": func(t *testing.T, w *world) uint64 {
			must(t, w.close(nil))
			zeroLog(t, w.real)
			r, err := w.openRepairing(nil)
			must(t, err)
			return r.Promised.Round
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := onDisk(t, t.TempDir())
			lost := ballot(last(t, w) + 3)
			must(t, w.commit(&protocol.Promised{Ballot: lost}))
			must(t, w.close(nil))
			zeroLog(t, w.real)
			undoTransaction(t, w.real)
			r, err := w.openRepairing(nil)
			must(t, err)
			defer w.store.Close(nil)
			if !r.Recovering || !lost.Less(r.Promised) {
				t.Errorf("recovering: %v, promised %s; want a promise above %s", r.Recovering, r.Promised, lost)
			}
		})
	}
}

func TestAnUndoneTransactionDoesNotEmptyACreatedStore(t *testing.T) {
	o := Options{Dir: t.TempDir(), Want: testIdentity}
	_, err := Create(o, contents())
	must(t, err)
	undoTransaction(t, o.Dir)
	s, r, err := Open(o)
	must(t, err)
	defer s.Close(nil)
	if r.Applied != contents().Applied {
		t.Errorf("restored %s", show(r))
	}
}

func TestALogWithoutAProvenBoundIsNotSalvaged(t *testing.T) {
	path := filepath.Join(testDir, datadir.Log, wal.NoteName)
	for name, lose := range map[string]func(vfs.FS) error{
		"an earlier release has opened the log": func(fs vfs.FS) error { return fs.Remove(path) },
		"the bound is damaged":                  func(fs vfs.FS) error { return vfs.Replace(fs, path, make([]byte, 20)) },
	} {
		w := lostPromise(t, 2)
		must(t, lose(w.fs))
		if _, err := w.openRepairing(nil); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), datadir.Remedy) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAnIntactLogProvesTheBoundAgain(t *testing.T) {
	w := onDisk(t, t.TempDir())
	lost := ballot(7)
	must(t, w.commit(&protocol.Promised{Ballot: lost}))
	must(t, w.close(nil))
	must(t, os.Remove(filepath.Join(w.real, datadir.Log, wal.NoteName)))
	_, err := w.open(false)
	must(t, errors.Join(err, w.close(nil)))
	zeroLog(t, w.real)
	r, err := w.openRepairing(nil)
	must(t, errors.Join(err, w.close(nil)))
	if !lost.Less(r.Promised) {
		t.Errorf("promised %s, want more than %s", r.Promised, lost)
	}
}
