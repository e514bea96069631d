package wal

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"paxos/internal/lab/testutil/size"
	"paxos/vfs"
)

// referenceLog is the reference model of a log: the list of its batches.
type referenceLog struct {
	batches [][]string
	acked   int      // number of acknowledged batches; one more may have been attempted
	from    Position // where replay begins
	covered int      // number of batches before from
	made    int      // makes each batch unique

	segmentBytes int64 // 0: the minimum
}

// next returns another batch.
func (w *referenceLog) next(records, bytes int) []string {
	w.made++
	var payloads []string
	for i := range records {
		payloads = append(payloads, fmt.Sprintf("%d.%d %s", w.made, i, strings.Repeat("*", bytes)))
	}
	return payloads
}

// commit commits a batch and records whether it was acknowledged.
func (w *referenceLog) commit(l *Log, payloads []string) (Position, error) {
	w.batches = append(w.batches[:w.acked:w.acked], payloads)
	end, err := l.Commit(batchOf(payloads...))
	if err == nil {
		w.acked++
	}
	return end, err
}

// checkpoint records that replay begins at end, after all acknowledged batches.
func (w *referenceLog) checkpoint(end Position) { w.from, w.covered = end, w.acked }

// accept checks what was replayed: all acknowledged batches, in order, and
// possibly the one that was attempted. The model continues with these.
func (w *referenceLog) accept(t tester, records []string) {
	t.Helper()
	for n := w.acked; n <= len(w.batches); n++ {
		if slices.Equal(records, asRecords(slices.Concat(w.batches[w.covered:n]...)...)) {
			w.batches, w.acked = w.batches[:n], n
			return
		}
	}
	t.Fatalf("replayed %q, acknowledged were %d of %q from %d on", records, w.acked, w.batches, w.covered)
}

// life uses the log like one process: it commits batches of all sizes, prepares some
// segments ahead, makes checkpoints, and closes the log. It returns the first error.
func (w *referenceLog) life(t tester, fsys vfs.FS, batches int) error {
	t.Helper()
	o := options(fsys)
	o.SegmentBytes = max(w.segmentBytes, MinSegmentBytes)
	o.KeepRecycled = 2
	l, records, _, err := tryOpen(o, w.from)
	if err != nil {
		return err
	}
	w.accept(t, records)
	defer func() { _ = l.Close() }() // closes the log again if there was no error
	for i := range batches {
		end, err := w.commit(l, w.next(1+i%3, i*37%200))
		if err != nil {
			return err
		}
		if i%4 == 1 {
			if err := l.Prepare(); err != nil {
				return err
			}
		}
		if i%7 == 5 {
			w.checkpoint(end)
			if err := l.DropBefore(end); err != nil {
				return err
			}
		}
	}
	return l.Close()
}

// reopen opens the log, checks it, and returns the disk after another power failure.
func (w *referenceLog) reopen(t tester, fsys *vfs.Mem) *vfs.Mem {
	t.Helper()
	o := options(fsys)
	o.SegmentBytes = max(w.segmentBytes, MinSegmentBytes)
	_, records, report, err := tryOpen(o, w.from)
	must(t, err)
	w.accept(t, records)
	after := fsys.Crash()
	o.FS = after
	_, again, report2, err := tryOpen(o, w.from)
	must(t, err)
	if !slices.Equal(again, records) || report2.End != report.End || report2.Cut != 0 {
		t.Fatalf("what Open returned was not durable: %q, then %q", records, again)
	}
	return after.Crash()
}

const lifeBatches = 24

// operations returns the number of file system operations in a life without faults.
func operations(t *testing.T) int {
	fsys := vfs.NewFaulty(vfs.NewMem(1), vfs.Fault{})
	must(t, new(referenceLog).life(t, fsys, lifeBatches))
	return fsys.Count(vfs.OpAny)
}

// The power fails at the n-th operation, for every n, with different
// losses of unsynced data. The next lives fail at other operations.
func TestAPowerFailureAtAnyOperationLosesNothingAcknowledged(t *testing.T) {
	all := operations(t)
	for n := 1; n <= all; n += size.Stride(7) {
		for seed := range uint64(6) {
			mem := vfs.NewMem(seed)
			mem.TearSectors(seed%2 == 1)
			w := &referenceLog{}
			for life := range 3 {
				fsys := vfs.NewFaulty(mem, vfs.Fault{N: 1 + (n+life*29)%all, Forever: true, Short: life%2 == 0, Err: unix.EIO})
				_ = w.life(t, fsys, lifeBatches) // the error is the power failure
				mem = w.reopen(t, mem.Crash())
			}
		}
	}
}

// The process is killed at the n-th operation. That alone loses nothing. But the next life, which
// ends with a power failure, must not consider data durable that only the kernel's cache has.
func TestAKillAtAnyOperationLosesNothingAcknowledged(t *testing.T) {
	all := operations(t)
	for n := 1; n <= all; n += size.Stride(7) {
		for _, later := range []int{10, 20, 40, all} {
			mem := vfs.NewMem(uint64(n + later))
			w := &referenceLog{}
			_ = w.life(t, vfs.NewFaulty(mem, vfs.Fault{N: n, Forever: true, Err: unix.EIO}), lifeBatches) // the kill
			mem.Kill()
			_ = w.life(t, vfs.NewFaulty(mem, vfs.Fault{N: later, Forever: true, Err: unix.EIO}), lifeBatches) // the power failure
			mem = w.reopen(t, mem.Crash())
			must(t, w.life(t, mem, lifeBatches))
			w.reopen(t, mem)
		}
	}
}

// A single operation fails once. The log must not
// continue, although all later operations would succeed.
func TestTheFirstErrorIsFinalWhicheverOperationFails(t *testing.T) {
	all := operations(t)
	for n := 1; n <= all; n++ {
		for _, fault := range []vfs.Fault{{N: n, Err: unix.EIO}, {N: n, Err: unix.ENOSPC, Short: true}} {
			mem := vfs.NewMem(uint64(n))
			fsys := vfs.NewFaulty(mem, fault)
			w := &referenceLog{}
			if err := w.life(t, fsys, lifeBatches); err == nil {
				t.Fatalf("operation %d failed without an error", n)
			} else if !strings.Contains(err.Error(), fault.Err.Error()) {
				t.Fatalf("operation %d failed with %v, reported as %v", n, fault.Err, err)
			}
			mem.FailWriteback()
			mem.Kill()
			mem = w.reopen(t, mem)
			must(t, w.life(t, mem, lifeBatches))
			w.reopen(t, mem)
		}
	}
}

func TestAfterAFailureNothingTouchesTheDisk(t *testing.T) {
	for _, kind := range []vfs.Op{vfs.OpWrite, vfs.OpSync} {
		fsys := vfs.NewFaulty(newMem(t, 1), vfs.Fault{})
		l, _, _ := open(t, fsys, Position{})
		commit(t, l, "good")
		fsys.Arm(vfs.Fault{Kinds: kind, N: 1, Err: unix.EIO})
		_, first := l.Commit(batchOf("bad"))
		if first == nil {
			t.Fatal("the failing commit succeeded")
		}
		before := fsys.Count(vfs.OpAny)
		_, second := l.Commit(batchOf("worse"))
		for what, err := range map[string]error{
			"commit": second, "prepare": l.Prepare(), "drop": l.DropBefore(Position{}), "close": l.Close(),
		} {
			if err != first {
				t.Errorf("%s: %v, want the first error", what, err)
			}
		}
		if n := fsys.Count(vfs.OpAny) - before; n != 0 {
			t.Errorf("%d operations after the failure", n)
		}
	}
}

// After a failed fsync, Linux keeps the data in its cache and considers it written.
// A restarted process that replays the data must write it again, not only sync it.
func TestABatchThatOnlyTheCacheHasIsWrittenAgain(t *testing.T) {
	mem := vfs.NewMem(1)
	fsys := vfs.NewFaulty(mem, vfs.Fault{})
	l, _, _ := open(t, fsys, Position{})
	commit(t, l, "good")
	fsys.Arm(vfs.Fault{Kinds: vfs.OpSync, N: 1, Err: unix.EIO})
	if _, err := l.Commit(batchOf("in the cache")); err == nil {
		t.Fatal("no error")
	}
	mem.FailWriteback()
	mem.Kill()
	_, records, _ := open(t, mem, Position{})
	wantRecords(t, records, "good", "in the cache")
	_, records, _ = open(t, mem.Crash(), Position{})
	wantRecords(t, records, "good", "in the cache")
}
