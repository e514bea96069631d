package wal

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/lab/testutil/baddisk"
	"paxos/vfs"
)

// salvageUnread salvages a log while its first segment cannot be read, commits "after", and kills the process.
func salvageUnread(t *testing.T, mem *vfs.Mem, o Options) {
	t.Helper()
	o.FS = &baddisk.FS{FS: mem, Fails: baddisk.Files(segmentPath(1))}
	l, _, err := salvage(o, Position{})
	must(t, err)
	if !l.Unread() {
		t.Error("the log is not unread")
	}
	commit(t, l, "after")
	mem.Kill()
}

func TestALogThatCanBeReadAgainIsWhole(t *testing.T) {
	mem := newMem(t, 1)
	l, _, _ := open(t, mem, Position{})
	commit(t, l, "before")
	mem.Kill()
	salvageUnread(t, mem, options(mem))
	salvageUnread(t, mem, options(mem))
	_, records, _ := open(t, mem, Position{})
	wantRecords(t, records, "before", "after", "after")
	must(t, Inspect(options(mem), Position{}, func(f Found) error {
		if f.Kind == KindDamaged {
			t.Errorf("%+v", f)
		}
		return nil
	}))
}

func TestAReplayCrossesNoGapInWhichBatchesAreMissing(t *testing.T) {
	for _, proof := range []string{"recorded end", "reference", "later marker", "unreadable marker"} {
		o, d := fiveBlocks(t)
		mem := d.FS.(*vfs.Mem)
		d.path = ""
		lost := 4 // the last batch
		if proof != "recorded end" {
			must(t, mem.Remove(endPath(testDir)))
		}
		o.Durable = func() (Position, error) { return Position{1, 5 * vfs.BlockBytes}, nil }
		if proof != "reference" {
			o.Durable = func() (Position, error) { return Position{1, headerBytes}, nil }
		}
		if strings.HasSuffix(proof, "marker") {
			lost = 3
		}
		spoil(t, mem, segmentPath(1), func(data []byte) []byte {
			data[lost*vfs.BlockBytes+2000] ^= 1
			return data
		})
		salvageUnread(t, mem, o)
		o.Durable = nil // later checkpoints may have replaced the references
		if proof == "unreadable marker" {
			d.path, d.block = segmentPath(1), 5*vfs.BlockBytes
		}
		if _, records, _, err := tryOpen(o, Position{}); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %d records, %v", proof, len(records), err)
		}
	}
}

func TestAnInterruptedSalvageLeavesAnIntactLogWhole(t *testing.T) {
	for n, done := 1, false; !done; n++ {
		mem := newMem(t, uint64(n))
		l, _, _ := open(t, mem, Position{})
		commit(t, l, "before")
		mem.Kill()
		failing := vfs.NewFaulty(mem, vfs.Fault{Kinds: vfs.OpChange, N: n, Forever: true, Err: syscall.EIO})
		_, _, err := salvage(options(&baddisk.FS{FS: failing, Fails: baddisk.Files(segmentPath(1))}), Position{})
		done = err == nil
		mem = mem.Crash()
		l, _, _ = open(t, mem, Position{})
		end := commit(t, l, "between")
		l.LeaveSegment()
		commit(t, l, "after")
		if _, err := Check(options(mem), end, func(Position, uint8, []byte) error { return nil }); err != nil {
			t.Errorf("step %d: %v", n, err)
		}
		_, records, _ := open(t, mem.Crash(), Position{})
		wantRecords(t, records, "before", "between", "after")
	}
}

func TestTheBatchBeforeAGapIsDurableOnceItIsReplayed(t *testing.T) {
	mem := newMem(t, 1)
	failing := vfs.NewFaulty(mem, vfs.Fault{})
	l, _, _ := open(t, failing, Position{})
	commit(t, l, "before")
	failing.Arm(vfs.Fault{Kinds: vfs.OpSync, N: 1, Lose: true, Err: syscall.EIO})
	if _, err := l.Commit(batchOf("cached")); err == nil {
		t.Fatal("the sync did not fail")
	}
	mem.Kill()
	salvageUnread(t, mem, options(mem))
	for range 2 {
		_, records, _ := open(t, mem, Position{})
		wantRecords(t, records, "before", "cached", "after")
		mem = mem.Crash()
	}
}

func TestAnOutageAtAnyMomentIsNoDamage(t *testing.T) {
	for n, done := 1, false; !done; n++ {
		mem := damagedLog(t, 1)
		_, want, err := salvage(options(mem.Crash()), Position{})
		must(t, err)
		for _, fault := range []vfs.Fault{{Kinds: vfs.OpOpen}, {Kinds: vfs.OpRead, Forever: true}} {
			fault.N, fault.Err = n, syscall.EIO
			failing := vfs.NewFaulty(mem.Crash(), fault)
			_, got, err := salvage(options(failing), Position{})
			if errors.Is(err, ErrCorrupt) || err == nil && !slices.Equal(got, want) {
				t.Errorf("%+v: %d of %d records, %v", fault, len(got), len(want), err)
			}
			done = failing.Fired() == 0
		}
	}
}
