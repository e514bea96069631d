//go:build integration

package storage

import (
	"bytes"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/needs"
	"paxos/protocol"
)

func TestAReallyFullDiskEndsTheStoreAndLosesNothing(t *testing.T) {
	fill := map[string]func(w *world, n uint64) error{
		"by the log": func(w *world, n uint64) error {
			var records []protocol.Record
			for i := range protocol.Instance(20) {
				v := vote(1, protocol.Instance(n)*20+i+1)
				v.Vote.Value = bytes.Repeat(v.Vote.Value, 20)
				records = append(records, v)
			}
			return w.commit(records...)
		},
		"by chunks": func(w *world, n uint64) error {
			if err := w.commit(vote(1, protocol.Instance(n+1))); err != nil {
				return err
			}
			c := w.freeze(protocol.Instance(n))
			c.Chunks = []Chunk{{Number: n, Data: bytes.Repeat([]byte{byte(n)}, 100_000)}}
			w.reference.may(c)
			if err := w.store.DB.Checkpoint(c); err != nil {
				return err
			}
			w.saved(c)
			return nil
		},
	}
	for how, step := range fill {
		t.Run(how, func(t *testing.T) { fullDisk(t, step) })
	}
}

func fullDisk(t *testing.T, step func(w *world, n uint64) error) {
	dir := needs.Disk(t, "3m")
	w := onDisk(t, filepath.Join(dir, "store"))
	var first error
	for n := range uint64(1000) {
		if first = step(w, n); first != nil {
			break
		}
	}
	if !errors.Is(first, ErrDiskFull) || !strings.Contains(first.Error(), w.real) {
		t.Fatalf("the disk is full: %v", first)
	}
	if err := w.store.Close(nil); err != first { //nolint:errorlint // the identical error
		t.Errorf("close: %v", err)
	}
	if _, err := w.open(true); err != nil && !errors.Is(err, ErrDiskFull) {
		t.Errorf("opened while the disk is full: %v", err)
	} else if err == nil {
		must(t, w.store.Close(nil))
	}
	needs.ResizeDisk(t, dir, "32m")
	r, err := w.open(true)
	must(t, err)
	must(t, w.matchReference(r))
	must(t, step(w, 2000))
	must(t, w.close(nil))
}
