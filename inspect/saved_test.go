package inspect

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// A salvage must get each chunk that is intact, whatever has happened to the others in its page.
func TestADamagedKeyCostsOnlyItsOwnChunk(t *testing.T) {
	for _, offset := range []int{0, 7} { // the key becomes too large, or too small
		dir := t.TempDir()
		successor{cluster: 7, length: 6 * chunk}.install(t, dir)
		f := open(t, dir)
		var at int64
		must(t, f.values(format.BucketChunks, format.NumberKey(2), func(v stored) error { at = v.at; return errEnough }))
		path := filepath.Join(dir, datadir.Database)
		data, err := os.ReadFile(path)
		must(t, err)
		if !bytes.HasPrefix(data[at:], format.NumberKey(2)) {
			t.Fatalf("the key is not at %d", at)
		}
		data[int(at)+offset] ^= 2
		must(t, os.WriteFile(path, data, 0o600))
		f, err = Open(dir, Options{})
		must(t, err)
		defer f.Close()
		saved, err := f.OpenSaved()
		must(t, err)
		for n := range uint64(6) {
			if _, err := saved.Chunk(n); errors.Is(err, storage.ErrCorrupt) != (n == 2) {
				t.Errorf("byte %d of key 2 is damaged; chunk %d: %v", offset, n, err)
			}
		}
	}
}

// A start refuses such a store, so a repair must not count it among the usable ones.
func TestACheckpointWithADamagedFreeListIsNotOpened(t *testing.T) {
	dir := t.TempDir()
	smallStore(t, dir)
	at := open(t, dir).first.meta.Freelist * 4096
	path := filepath.Join(dir, datadir.Database)
	data, err := os.ReadFile(path)
	must(t, err)
	data[at] ^= 1
	must(t, os.WriteFile(path, data, 0o600))
	if _, err := open(t, dir).OpenSaved(); !errors.Is(err, storage.ErrCorrupt) {
		t.Error(err)
	}
}

// Two stores may have different images with the same generation, so a backup must not take pieces from both.
func TestAnImageDoesNotContinueInAnotherStore(t *testing.T) {
	dir := t.TempDir()
	install := func(content string) {
		successor{cluster: 7, founding: 9, length: 10}.install(t, dir)
		store, _, err := storage.Open(storage.Options{Dir: dir, Want: storage.Identity{Cluster: 7, Role: protocol.RoleServer, ID: 4}})
		must(t, err)
		w, err := store.DB.BeginImage()
		must(t, err)
		must(t, w.Put(storage.Piece{Data: list.EncodePiece(nil, []byte(content)), Bytes: len(content)}))
		must(t, errors.Join(w.Finish(5), store.Close(nil)))
	}
	install("one")
	saved, err := open(t, dir).OpenSaved()
	must(t, err)
	install("two")
	if data, err := saved.Piece(saved.Images().Newest, 0); !errors.Is(err, ErrChanged) {
		t.Errorf("got %q, %v", data, err)
	}
}

func TestTheCheckpointOfAHalfReplacedStoreIsNotOpened(t *testing.T) {
	dir := t.TempDir()
	smallStore(t, dir)
	must(t, os.MkdirAll(filepath.Join(dir, datadir.Moving), 0o700))
	if _, err := open(t, dir).OpenSaved(); err == nil {
		t.Error("it was opened")
	}
}
