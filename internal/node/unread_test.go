// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"slices"
	"syscall"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/lab/testutil/baddisk"
	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv"
)

// restartWithout restarts a host on a disk that cannot read the files whose paths contain a text.
func (h *manualHost) restartWithout(text string) *baddisk.FS {
	if h.process != nil {
		h.kill()
	}
	disk := &baddisk.FS{Fails: baddisk.Files(text)}
	h.tune = func(o *Options, _ *Env) {
		disk.FS = o.FS
		o.FS = disk
	}
	h.start()
	return disk
}

func TestAClusterThatCouldNotReadItsLogsReturnsWithoutARestart(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, _ := w.led(3)
	w.appendAll(numbered("acknowledged", 20))
	want := leader.caughtUp()
	var disks []*baddisk.FS
	for _, h := range w.hosts {
		disks = append(disks, h.restartWithout("01.wal"))
	}
	for _, disk := range disks[:2] { // the third has a bad sector
		w.wantNoLeader()
		disk.Fails = nil
	}
	for _, h := range w.hosts {
		w.until("the server has recovered", func() bool { return !h.integrity().Recovering })
		if got := h.caughtUp(); !slices.Equal(got, want) {
			t.Errorf("%v has %q", h.peer, got)
		}
	}
	for _, h := range w.hosts {
		w.until("nothing is read again", func() bool { return !h.process.loop.integrity.repairer.Busy() })
		h.crash()
		if i := h.start().integrity(); i.Recovering || i.Repairs != 1 {
			t.Errorf("%v after a restart: %+v", h.peer, i)
		}
	}
}

func TestAPassingReadErrorDoesNotHideAnOlderCopy(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		w := newManualCluster(t, 1, 3)
		leader, others := w.led(3)
		copied := others[0]
		w.appendAll([]string{"before"})
		revert := copied.snapshot()
		w.appendAll([]string{"after"})
		w.pass(4 * time.Second)
		leader.killNine()
		copied.killNine()
		w.under = nil
		revert()
		disk := copied.restartWithout("01.wal")
		copied.process.loop.machine.ReplaceLog() // a commit makes a report due
		w.wantNoLeader()
		disk.Fails = nil
		if restarts {
			copied.killNine()
			copied.startAfresh()
		}
		copied.expectEnd(storage.ErrOutdated)
	}
}

func TestAStoreWithAGapIsSightedAgainOnceThereIsALeader(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	h, _ := w.led(3)
	h.restartWithout("01.wal")
	gaps := 0
	h.tune = func(_ *Options, e *Env) { e.Watch.Restored = func(r storage.Restored) { gaps = len(r.Gaps) } }
	for range 2 { // the gap is no reason to refuse a later start
		h.kill()
		if h.start(); gaps != 1 {
			t.Errorf("%d gaps, want 1", gaps)
		}
		w.pass(5 * time.Second)
	}

	// The peers notice this copy only if the store has reported its progress since the start.
	revert := h.snapshot()
	w.appendAll([]string{"after"})
	w.pass(4 * time.Second)
	h.killNine()
	w.under = nil
	revert()
	h.startAfresh()
	h.expectEnd(storage.ErrOutdated)
}

func TestAFoundingIDThatNoServerCouldReadReturns(t *testing.T) {
	w := threeFounders(t, 1)
	id := w.founding()
	w.pass(time.Second)
	var disks []*baddisk.FS
	for _, h := range w.hosts {
		disks = append(disks, h.restartWithout(datadir.Founding))
	}
	w.pass(5 * time.Second)
	for _, disk := range disks {
		disk.Fails = nil
	}
	if got := w.founding(); got != id {
		t.Errorf("founding %s after %s", got, id)
	}
}

func TestALoneServerReadsAnUnreadableChunkAgain(t *testing.T) {
	for _, failure := range []error{diskread.ErrBadBlock, errors.Join(kv.ErrCorrupt, diskread.ErrBadBlock)} {
		w, want := withChunks(t, 1)
		h := w.hosts[0]
		h.kill()
		faults := kv.NewFaulty(h.db.Open, kv.Fault{})
		h.tune = func(o *Options, _ *Env) { o.OpenDB = faults.Open }
		h.start()
		faults.Arm(kv.Fault{Kinds: kv.OpView, N: 1, Err: failure})
		if _, err := h.process.Chunk(0); err == nil || h.integrity().Damaged != 1 {
			t.Fatalf("%v, %+v", err, h.integrity())
		}
		w.until("the problem has ended", func() bool { return h.integrity().Damaged == 0 })
		if !slices.Equal(h.caughtUp(), want) {
			t.Error("the list differs")
		}
	}
}

func TestAServerThatBoundAWipedStoreDuringReadErrorsExitsAndReturns(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	leader, others := w.led(3)
	misled, wiped := others[0], others[1]
	w.appendAll([]string{"acknowledged"})
	want := leader.caughtUp()
	for _, h := range w.hosts {
		h.killNine()
	}
	w.under = nil
	misled.wire.in = nil
	disk := misled.restartWithout("01.wal")
	bound := func() protocol.StoreID { return misled.process.loop.machine.Pins.Store(wiped.peer.ID) }
	wiped.wipe()
	wiped.startAfresh()
	w.until("the wiped store is bound", func() bool { return bound() != 0 })
	wrong := bound()
	wiped.killNine()
	misled.process.loop.machine.ReplaceLog() // a checkpoint must not make the binding final
	w.wantNoLeader()

	disk.Fails = nil
	misled.expectEnd(syscall.EIO) // exit code 4, after which a service manager restarts it
	misled.startAfresh()
	if got := bound(); got == 0 || got == wrong {
		t.Errorf("store %s is bound after the restart; the wiped one is %s", got, wrong)
	}
	leader.startAfresh()
	if got := misled.caughtUp(); !slices.Equal(got, want) {
		t.Errorf("the list is %q, want %q", got, want)
	}
}
