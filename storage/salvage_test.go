package storage

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/compat"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// openRepairing opens the store as a process does. Damage is appended to found.
func (w *world) openRepairing(found *[]*Damage) (r Restored, err error) {
	o := w.options(false)
	o.Salvage = func([]byte) bool { return true }
	o.OnDamage = func(d *Damage) { *found = append(*found, d) }
	w.store, r, err = Open(o)
	return r, err
}

// lostPromise returns a killed store whose log has two votes, and a damaged promise of a round.
func lostPromise(t *testing.T, round uint64) *world {
	w := opened1(t)
	must(t, w.commit(vote(1, 1), binding(2)))
	must(t, w.commit(vote(1, 2)))
	w.mark = w.store.Covered().Offset
	must(t, w.commit(&protocol.Promised{Ballot: ballot(round)}))
	must(t, w.store.SyncEnd())
	w.kill()
	flipRecord(t, w)
	return w
}

func wantRecovering(t *testing.T, r Restored, lost protocol.Ballot) {
	t.Helper()
	if !r.Recovering || !lost.Less(r.Promised) || len(r.Votes) != 2 || len(r.Pins) != 1 {
		t.Fatalf("recovering: %v, %s; want a promise above %s, two votes and a binding", r.Recovering, show(r), lost)
	}
}

func TestASalvagedStorePromisesMoreThanItHasLost(t *testing.T) {
	for _, round := range []uint64{2, promiseReach, promiseReach + 1, 50 * promiseReach} {
		w := lostPromise(t, round)
		if _, err := w.open(false); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("round %d: without Salvage: %v", round, err)
		}
		r, err := w.openRepairing(nil)
		must(t, err)
		wantRecovering(t, r, ballot(round))
		if !errors.Is(r.Salvaged, wal.ErrCorrupt) {
			t.Errorf("round %d: the damage is reported as %v", round, r.Salvaged)
		}
	}
}

func TestAnOlderCheckpointKeepsThePromiseThatCoversTheLog(t *testing.T) {
	w := opened1(t)
	must(t, w.commit(vote(1, 1), vote(1, 2), binding(2)))
	frozen, high := w.freeze(0), ballot(5*promiseReach)
	w.mark = w.store.Covered().Offset
	must(t, w.commit(&protocol.Promised{Ballot: high}))
	must(t, w.save(frozen))
	w.kill()
	flipRecord(t, w)
	r, err := w.openRepairing(nil)
	must(t, err)
	wantRecovering(t, r, high)
}

func TestAStoreIsRecoveringUntilACheckpointEndsThat(t *testing.T) {
	w := lostPromise(t, 2)
	r, err := w.openRepairing(nil)
	must(t, err)
	for _, recovered := range []bool{false, true} {
		must(t, w.store.DB.Checkpoint(Checkpoint{Covers: w.store.Covered(), Promised: r.Promised, Pins: r.Pins, Recovered: recovered}))
		if r = reopened(t, w); r.Recovering == recovered || r.Salvaged != nil {
			t.Errorf("after a checkpoint with Recovered %v: recovering: %v, salvaged: %v", recovered, r.Recovering, r.Salvaged)
		}
	}
}

func TestAnInterruptedSalvageNeverHidesTheLoss(t *testing.T) {
	for name, arm := range map[string]func(*world, int){
		"log": func(w *world, n int) {
			w.armFaults(vfs.Fault{Kinds: vfs.OpChange, N: n, Forever: true, Err: syscall.EIO}, kv.Fault{})
		},
		"database": func(w *world, n int) {
			w.armFaults(vfs.Fault{}, kv.Fault{Kinds: kv.OpCommit | kv.OpAfter, N: n, Err: syscall.EIO})
		},
	} {
		for n, done := 1, false; !done; n++ {
			w := lostPromise(t, 2)
			w.changeDurably(t)
			arm(w, n)
			_, err := w.openRepairing(nil)
			if done = err == nil; done && n == 1 {
				t.Errorf("%s: nothing was interrupted", name)
			}
			w.powerCut()
			r, err := w.openRepairing(nil)
			must(t, err)
			wantRecovering(t, r, ballot(2))
		}
	}
}

// changeDurably syncs the first segment, so that its damage survives a power failure.
func (w *world) changeDurably(t *testing.T) {
	file, err := w.fs.Open(filepath.Join(testDir, firstSegment))
	must(t, err)
	must(t, errors.Join(file.Sync(), file.Close()))
}

func TestAStoreOfFormat7IsStillRecovering(t *testing.T) {
	s, r, err := Open(Options{Dir: filepath.Join(compat.Unpack(t, "recovering"), "acceptor-1"), Want: testIdentity})
	must(t, err)
	wantRecovering(t, r, ballot(2))
	must(t, s.Close(nil))
}

// It would continue at a position that its peers have seen it pass.
func TestALogWithoutItsLastSegmentIsNotSalvaged(t *testing.T) {
	w := opened1(t)
	for i := protocol.Instance(1); w.store.Covered().Segment == 1; i++ {
		must(t, w.commit(vote(1, i)))
	}
	w.kill()
	must(t, w.fs.Remove(wal.SegmentPath(filepath.Join(testDir, datadir.Log), 2)))
	if _, err := w.openRepairing(nil); !errors.Is(err, ErrCorrupt) {
		t.Errorf("%v, want %v", err, ErrCorrupt)
	}
}
