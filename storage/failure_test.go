package storage

import (
	"bytes"
	"errors"
	"testing"

	"golang.org/x/sys/unix"

	"paxos/internal/lab/testutil/size"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
)

// everyFailure runs the script once for each operation that arm can make fail, with that
// operation failing. At the small size, it does so for every seventh operation.
func everyFailure(t *testing.T, arm func(w *world, n int), seen func(w *world) int, after func(t *testing.T, w *world, n int, err error)) {
	t.Helper()
	whole := newWorld(1)
	arm(whole, 0)
	must(t, whole.script())
	total := seen(whole)
	if total < 20 {
		t.Fatalf("the script has only %d operations", total)
	}
	for n := 1; n <= total; n += size.Stride(7) {
		w := newWorld(uint64(n))
		arm(w, n)
		if err := w.script(); err != nil {
			after(t, w, n, err)
		}
	}
}

// mustBeOver checks rule 9 for a store that has failed: every call
// returns the first error, and the disk is no longer changed.
func mustBeOver(t *testing.T, w *world, n int) {
	t.Helper()
	if w.store == nil || errors.Is(w.store.firstErr.get(), ErrClosed) {
		return // it failed while it was opened or closed
	}
	first := w.store.firstErr.get()
	if !errors.Is(first, errBoom) {
		t.Errorf("operation %d: the store failed with: %v", n, first)
	}
	before := w.fsFaults.Count(vfs.OpChange)
	var b Batch
	b.Add(vote(1, 1))
	_, errChunk := w.store.Chunk(1)
	_, _, errHead := w.store.Reader.Head()
	calls := []error{
		w.store.Commit(&b), w.store.DB.Checkpoint(Checkpoint{}), w.store.DB.PutChunks(chunksOf([]uint64{1})), errChunk, errHead,
	}
	for i, err := range calls {
		if err != first { //nolint:errorlint // the identical error
			t.Errorf("operation %d: call %d after the failure: %v, want %v", n, i, err, first)
		}
	}
	if after := w.fsFaults.Count(vfs.OpChange); after != before {
		t.Errorf("operation %d: %d disk operations after the failure", n, after-before)
	}
}

// mustComeBack opens the remaining store twice and compares it with the reference model.
func mustComeBack(t *testing.T, w *world, n int) {
	t.Helper()
	for range 2 {
		r, err := w.open(true)
		if err == nil {
			err = w.matchReference(r)
		}
		if err == nil {
			err = w.commit(vote(5, 99))
		}
		if err != nil {
			t.Fatalf("operation %d: reopened: %v", n, err)
		}
		w.kill()
	}
}

func mustEndAndComeBack(t *testing.T, w *world, n int, err error) {
	t.Helper()
	if !errors.Is(err, errBoom) {
		t.Errorf("operation %d: %v", n, err)
	}
	mustBeOver(t, w, n)
	w.kill()
	mustComeBack(t, w, n)
}

func TestWhateverOperationOfTheLogFailsNothingAcknowledgedIsLost(t *testing.T) {
	for _, short := range []bool{false, true} {
		everyFailure(t,
			func(w *world, n int) {
				w.armFaults(vfs.Fault{Kinds: vfs.OpChange, N: n, Short: short, Err: errBoom}, kv.Fault{})
			},
			func(w *world) int { return w.fsFaults.Count(vfs.OpChange) },
			mustEndAndComeBack)
	}
}

func TestWhateverOperationOfTheDatabaseFailsNothingAcknowledgedIsLost(t *testing.T) {
	everyFailure(t,
		func(w *world, n int) { w.armFaults(vfs.Fault{}, kv.Fault{N: n, Err: errBoom}) },
		func(w *world) int { return w.dbFaults.Seen() },
		mustEndAndComeBack)
}

// loseLogAt makes change n of the log, and all later ones, fail as they do without power.
func (w *world) loseLogAt(n int) {
	w.armFaults(vfs.Fault{Kinds: vfs.OpChange, N: n, Forever: true, Short: true, Err: errBoom}, kv.Fault{})
}

func TestWhereverThePowerFailsNothingAcknowledgedIsLost(t *testing.T) {
	cuts := map[string]func(w *world, n int){
		"in the log":      (*world).loseLogAt,
		"in the database": func(w *world, n int) { w.armFaults(vfs.Fault{}, kv.Fault{N: n, Err: errBoom}) },
	}
	for where, arm := range cuts {
		t.Run(where, func(t *testing.T) {
			everyFailure(t, arm,
				func(w *world) int { return max(w.dbFaults.Seen(), w.fsFaults.Count(vfs.OpChange)) },
				func(t *testing.T, w *world, n int, _ error) {
					w.powerCut()
					mustComeBack(t, w, n)
				})
		})
	}
}

// What a process finds when it starts may be visible but not durable, because
// the previous process was killed or failed between a write and its sync.
func TestWhatAStartReliedOnSurvivesAPowerFailureRightAfterIt(t *testing.T) {
	faults := map[string]func(w *world, n int){
		"in the log":      func(w *world, n int) { w.armFaults(vfs.Fault{Kinds: vfs.OpChange, N: n, Err: errBoom}, kv.Fault{}) },
		"in the database": func(w *world, n int) { w.armFaults(vfs.Fault{}, kv.Fault{Kinds: kv.OpSync, N: n, Err: errBoom}) },
	}
	for where, arm := range faults {
		t.Run(where, func(t *testing.T) {
			everyFailure(t, arm,
				func(w *world) int { return max(w.dbFaults.Seen(), w.fsFaults.Count(vfs.OpChange)) },
				func(t *testing.T, w *world, n int, _ error) {
					w.kill()
					r, err := w.open(true)
					if err == nil {
						err = w.matchReference(r)
					}
					if err != nil {
						t.Fatalf("operation %d: after the kill: %v", n, err)
					}
					w.powerCut()
					mustComeBack(t, w, n)
				})
		})
	}
}

func TestTheNameOfAStoreThatWasOpenedSurvivesAPowerFailure(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed)
		must(t, w.fs.MkdirAll(testDir))
		w.armFaults(vfs.Fault{Kinds: vfs.OpRename, N: 2, Err: errBoom}, kv.Fault{}) // the first rename is in the log
		if _, err := w.open(true); !errors.Is(err, errBoom) {
			t.Fatalf("format without its last step: %v", err)
		}
		w.kill()
		must(t, w.fs.Rename(testDir+"/identity.new", testDir+"/identity")) // killed before the directory was synced
		if _, err := w.open(false); err != nil {
			t.Fatal(err)
		}
		must(t, w.commit(vote(1, 1)))
		w.powerCut()
		if r, err := w.open(false); err != nil || len(r.Votes) != 1 {
			t.Fatalf("seed %d: after the power failure: %d votes, %v", seed, len(r.Votes), err)
		}
	}
}

func TestAFullDiskIsNamedWithWhatToDo(t *testing.T) {
	for _, errno := range []error{unix.ENOSPC, unix.EDQUOT} {
		w := opened1(t)
		w.fsFaults.Arm(vfs.Fault{Kinds: vfs.OpWrite, N: 1, Err: errno})
		err := w.commit(vote(1, 1))
		if !errors.Is(err, ErrDiskFull) || !bytes.Contains([]byte(err.Error()), []byte(testDir)) {
			t.Errorf("%v: %v", errno, err)
		}
	}
}

func TestABatchThatIsTooLargeIsRefusedAndTheStoreLives(t *testing.T) {
	w := opened1(t)
	var b Batch
	for i := range 100 {
		b.Add(vote(1, protocol.Instance(i+1)))
	}
	if err := w.store.Commit(&b); !errors.Is(err, ErrTooLarge) {
		t.Errorf("%d bytes: %v", b.Bytes(), err)
	}
	must(t, w.commit(vote(1, 1)))
}

func TestAFullDiskNamesTheFolderAndTheRemedy(t *testing.T) {
	const want = "write 3 records to the log: disk is full: free space for /data and start again: no space left on device: the store is closed: nothing that was acknowledged is lost"
	first := firstError{dir: "/data"}
	if got := first.fail("write 3 records to the log", unix.ENOSPC); got.Error() != want {
		t.Error(got)
	}
}

// Rule 9: OnEnd is called immediately and only once, even if a reader detects the failure.
func TestTheEndIsReportedOnceWhoeverMeetsIt(t *testing.T) {
	w := newWorld(1)
	o := w.options(true)
	var told []error
	o.OnEnd = func(reason error) { told = append(told, reason) }
	s, _, err := Open(o)
	must(t, err)
	w.dbFaults.Arm(kv.Fault{Kinds: kv.OpView, N: 1, Err: errBoom})
	if _, err := s.Chunk(1); !errors.Is(err, errBoom) {
		t.Errorf("read: %v", err)
	}
	var b Batch
	b.Add(vote(1, 1))
	if err := s.Commit(&b); !errors.Is(err, errBoom) {
		t.Errorf("write after the failure: %v", err)
	}
	_ = s.Close(nil)
	if len(told) != 1 || !errors.Is(told[0], errBoom) {
		t.Errorf("OnEnd was called with %v, want only the first error", told)
	}
}

func TestACloseIsNoEndThatIsReported(t *testing.T) {
	w := newWorld(1)
	o := w.options(true)
	o.OnEnd = func(reason error) { t.Errorf("OnEnd was called with %v", reason) }
	s, _, err := Open(o)
	must(t, err)
	must(t, s.Close(nil))
	if _, err := s.Chunk(1); !errors.Is(err, ErrClosed) {
		t.Errorf("a read after Close: %v", err)
	}
}
