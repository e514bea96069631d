package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"go.etcd.io/bbolt"

	"paxos/engine"
	"paxos/enginetest"
)

func TestTheStoreInSimulatedClusters(t *testing.T) {
	enginetest.Run(t, enginetest.Machine{
		New: func() engine.Machine { return newStore(t) },
		Command: func(r *rand.Rand) []byte {
			c := command{Key: []byte{'a' + byte(r.IntN(5))}, Value: strconv.AppendInt(nil, r.Int64N(9), 10), Delete: r.IntN(5) == 0}
			if r.IntN(2) == 0 {
				c.Old = strconv.AppendInt(nil, r.Int64N(9), 10)
			}
			data, _ := json.Marshal(c)
			return data
		},
		FakeClock: true,
		State: func(m engine.Machine) string {
			var values [][]byte
			for _, key := range "abcde" {
				values = append(values, m.(*store).get(string(key)))
			}
			return fmt.Sprintf("%q", values)
		},
	})
}

func TestTheStoreSurvivesAPowerCut(t *testing.T) {
	c := enginetest.Start(t, 3, func() engine.Machine { return newStore(t) })
	first := c.Leader()
	blue, _ := json.Marshal(command{Key: []byte("sky"), Value: []byte("blue")})
	if _, err := c.Node(first).Propose(t.Context(), blue); err != nil {
		t.Fatal(err)
	}
	c.Crash(first)
	next := c.Leader()
	err := c.Node(next).Query(t.Context(), func() {
		if sky := c.Machine(next).(*store).get("sky"); string(sky) != "blue" {
			t.Errorf("the sky is %q", sky)
		}
	})
	if err != nil {
		t.Error(err)
	}
}

func newStore(t *testing.T) *store {
	s, err := openStore(filepath.Join(t.TempDir(), "kv.db"), 1<<28) // hundreds are open at once
	must(t, err)
	s.db.NoSync, s.db.NoGrowSync = true, true // the tests cut no real power
	t.Cleanup(func() { must(t, s.db.Close()) })
	return s
}

func put(s *store, key, value string) {
	data, _ := json.Marshal(command{Key: []byte(key), Value: []byte(value)})
	s.ApplyBatch([]engine.Entry{{Index: s.Applied(), Command: data}})
}

func TestASnapshotHasTheStateOfItsTime(t *testing.T) {
	s := newStore(t)
	put(s, "sky", "blue")
	put(s, "", "")
	view, err := s.PrepareSnapshot()
	must(t, err)
	put(s, "sky", "grey")
	var image bytes.Buffer
	must(t, view.Persist(&image))
	view.Release()
	if want := `{"":"","sky":"Ymx1ZQ=="}2`; image.String() != want { // all versions of the program read this
		t.Errorf("the snapshot is %s, want %s", &image, want)
	}
	if err := s.Restore(&image); err != nil || string(s.get("sky")) != "blue" || s.get("") == nil {
		t.Errorf("restored %q and %#v: %v", s.get("sky"), s.get(""), err)
	}
}

func TestStateAndPositionMatchAfterARestart(t *testing.T) {
	s := newStore(t)
	for i := range 5 {
		put(s, "count", strconv.Itoa(i+1))
	}
	path := s.db.Path()
	must(t, s.db.Close())
	s, err := openStore(path, 1<<20)
	must(t, err)
	defer s.db.Close()
	if count := string(s.get("count")); s.Applied() != 5 || count != "5" {
		t.Errorf("the state after %s commands has the position %d", count, s.Applied())
	}
}

// Without the sync, a power failure can corrupt the file. With one for each command, the store is slow.
func TestABatchTakesOneSyncedTransaction(t *testing.T) {
	s, err := openStore(filepath.Join(t.TempDir(), "kv.db"), 1<<20)
	must(t, err)
	defer s.db.Close()
	if s.db.NoSync || s.db.NoGrowSync {
		t.Error("the database is not synced")
	}
	transactions := func() (count int) {
		must(t, s.db.View(func(tx *bbolt.Tx) error { count = tx.ID(); return nil }))
		return count
	}
	entries := make([]engine.Entry, 256)
	for i := range entries {
		data, _ := json.Marshal(command{Key: fmt.Append(nil, i), Value: []byte("blue")})
		entries[i] = engine.Entry{Index: uint64(2 * i), Command: data}
	}
	before := transactions()
	s.ApplyBatch(entries)
	if took := transactions() - before; took != 1 || s.Applied() != 511 || string(s.get("255")) != "blue" {
		t.Errorf("%d transactions, position %d, last value %q", took, s.Applied(), s.get("255"))
	}
}

// unbatched is a store with one transaction for each command.
type unbatched struct{ *store }

func (u unbatched) ApplyBatch(entries []engine.Entry) {
	for i := range entries {
		u.store.ApplyBatch(entries[i : i+1])
	}
}

// BenchmarkWrites measures one server with synced transactions, at 256 callers.
func BenchmarkWrites(b *testing.B) {
	for _, batches := range []bool{false, true} {
		b.Run(fmt.Sprint("batches=", batches), func(b *testing.B) {
			dir := b.TempDir()
			s, err := openStore(filepath.Join(dir, "kv.db"), 1<<30)
			must(b, err)
			defer s.db.Close()
			o := engine.Options{Dir: dir, Self: "127.0.0.1:0", Init: true, Machine: unbatched{s}}
			if batches {
				o.Machine = s
			}
			e, err := engine.Start(b.Context(), o)
			must(b, err)
			defer e.Stop()
			must(b, e.Read(b.Context()))
			b.ResetTimer()
			var callers sync.WaitGroup
			for caller := range 256 {
				callers.Go(func() {
					for n := caller; n < b.N; n += 256 {
						data, _ := json.Marshal(command{Key: fmt.Append(nil, n%1000), Value: []byte("blue")})
						if _, err := e.Propose(b.Context(), data); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			callers.Wait()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "commands/s")
			b.StopTimer()
		})
	}
}

func TestSnapshotsWithAndWithoutAPositionAreRestored(t *testing.T) {
	for image, position := range map[string]uint64{`{"sky":"Ymx1ZQ=="}`: 0, `{"sky":"Ymx1ZQ=="}2`: 2} {
		s := newStore(t)
		must(t, s.Restore(bytes.NewBufferString(image)))
		if string(s.get("sky")) != "blue" || s.Applied() != position {
			t.Errorf("%s: restored %q at position %d", image, s.get("sky"), s.Applied())
		}
	}
}
