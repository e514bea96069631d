package storage

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// withDamagedHead returns a closed store whose head refers to a damaged vote, and the right head. If torn
// is set, a replay reads that vote, and only the reference shows that its batch was complete.
func withDamagedHead(t *testing.T, torn bool) (Options, string) {
	w, voted := onDisk(t, t.TempDir()), vote(5, 1)
	before := w.store.Covered()
	voted.Vote.Value = bytes.Repeat([]byte("value"), longBlock)
	must(t, w.commit(voted))
	end := w.store.Covered()
	c := w.freeze(1)
	c.Head, c.HeadTail, c.HeadEntries = []byte("<>"), 1, []protocol.Extract{{Instance: 1, Block: voted.Vote.Value}}
	if w.store.DB.shortHead = 1; torn {
		c.Covers = before
	}
	must(t, w.store.Close(&c))
	path := wal.SegmentPath(w.store.files.logDir(), end.Segment)
	data, err := os.ReadFile(path)
	must(t, err)
	data[bytes.Index(data, voted.Vote.Value)]++
	if torn {
		clear(data[end.Offset:])
		must(t, os.Remove(filepath.Join(w.store.files.logDir(), wal.EndName)))
	}
	must(t, os.WriteFile(path, data, 0o644))
	return w.options(false), "<" + string(voted.Vote.Value) + ">"
}

func repairWith(o Options, text string) (bool, error) {
	return RepairHead(o, func(head []byte) error {
		copy(head, text)
		return nil
	})
}

func TestOnlyTheCheckpointsOwnHeadRepairsIt(t *testing.T) {
	o, head := withDamagedHead(t, false)
	if _, _, err := Open(o); !errors.Is(err, ErrCorrupt) {
		t.Fatal(err)
	}
	if repaired, err := repairWith(o, head[:len(head)-2]); repaired || err == nil {
		t.Errorf("with other entries: %t, %v", repaired, err)
	}
	for _, want := range []bool{true, false} {
		if repaired, err := repairWith(o, head); repaired != want || err != nil {
			t.Fatalf("repaired: %t, want %t: %v", repaired, want, err)
		}
	}
	s, r, err := Open(o)
	must(t, err)
	if string(r.Head) != head || r.Recovering || s.Notes.Scrub().Repairs != 1 {
		t.Errorf("a head of %d bytes, recovering: %t, %+v", len(r.Head), r.Recovering, s.Notes.Scrub())
	}
	must(t, s.Close(nil))
}

func TestTheRepairOfAHeadHidesNoLostVote(t *testing.T) {
	if repaired, err := repairWith(withDamagedHead(t, true)); repaired || err == nil {
		t.Errorf("%t, %v", repaired, err)
	}
}

func TestAHeadIsRepairedIfItsLogWaitsForAJournal(t *testing.T) {
	o, head := withDamagedHead(t, true)
	link := wal.SegmentPath(filepath.Join(o.Dir, datadir.Log), math.MaxUint64)
	must(t, vfs.Replace(cmp.Or(o.FS, vfs.FS(vfs.OS{})), link, nil))
	if repaired, err := repairWith(o, head); !repaired || err != nil {
		t.Errorf("%t, %v", repaired, err)
	}
}

// A page beyond the end of a file faults like one that the disk cannot read.
func TestAnUnreadablePageOfAHeadCostsOnlyItsOwnBytes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	db, err := kv.OpenBolt(path, true)
	must(t, err)
	defer db.Close()
	value := bytes.Repeat([]byte{1}, 1<<20)
	must(t, db.Update(func(tx kv.Tx) error { return tx.Put(format.BucketMeta, []byte(format.KeyHead), value) }))
	must(t, db.View(func(tx kv.Tx) error {
		mapped := tx.Get(format.BucketMeta, []byte(format.KeyHead))
		must(t, os.Truncate(path, 1<<19))
		if got := copyReadable(mapped); len(got) != len(value) || got[1<<18] != 1 || got[1<<19] != 0 {
			t.Error("wrong bytes")
		}
		return nil
	}))
}
