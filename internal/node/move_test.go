// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"crypto/rand"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/rank"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/transport"
	"paxos/protocol"
	"paxos/storage"
)

// shortLog is a single list server whose log is limited to 1 MiB.
type shortLog struct {
	*manualHost
	free   int64 // on its disk
	random bool  // values are incompressible
	values []string
}

func newShortLog(t *testing.T, free int64, onDisk bool) *shortLog {
	w := newManualCluster(t, 1, 1)
	w.quiet = true
	l := &shortLog{manualHost: w.host(protocol.RoleServer, 1), free: free}
	l.tune = func(o *Options, _ *Env) {
		o.CheckpointBytes, o.SegmentBytes, o.LogBytes, o.Budgets = 512<<10, 256<<10, 1<<20, Budgets{Window: 16 << 10} // small batches fill the segments
		o.FreeBytes = func(string) (int64, error) { return l.free, nil }
		if onDisk {
			o.DataDir, o.FS, o.OpenDB = t.TempDir(), nil, nil
			t.Cleanup(func() { must(t, l.process.Stop()) })
		}
	}
	l.start()
	l.values = []string{"first"}
	w.appendAll(l.values)
	return l
}

// burst appends about 1 MiB of values, mib times, while the clock stands still.
func (l *shortLog) burst(mib int) {
	for range 4 * mib {
		values := numbered(strings.Repeat("x", 250), 1024)
		for i := 0; l.random && i < len(values); i++ {
			b := make([]byte, 250)
			rand.Read(b)
			values[i] = string(b)
		}
		l.values = append(l.values, values...)
		for c := l.process.Append(payloads(values...)); !c.Done() || l.process.Working(); {
			must(l.w.t, l.process.Turn())
			must(l.w.t, l.process.Commit())
			must(l.w.t, l.process.Work())
		}
	}
}

func (l *shortLog) backlog() int64 { return l.process.loop.store.DB.Backlog() }

// catchUp waits until the log is short again, and checks the list.
func (l *shortLog) catchUp() {
	l.w.t.Helper()
	must(l.w.t, l.process.Turn())
	l.w.until("the backlog has moved", func() bool {
		return l.process.loop.background.pace.backlog == 0 && l.process.List().Length() == uint64(len(l.values))
	})
	if size := l.process.loop.store.Stats().Log.Segments; size > 8 {
		l.w.t.Errorf("the log has %d segments of 256 KiB, want about 1 MiB", size)
	}
	if !slices.Equal(l.entries(), l.values) {
		l.w.t.Error("the list has other values")
	}
}

func TestOldValuesMoveOnlyWithWhatNewOnesLeaveOfTheHighRate(t *testing.T) {
	l := newShortLog(t, 1<<30, false)
	l.burst(20)
	backlog, began := l.backlog(), l.w.now
	if backlog < 18<<20 {
		t.Fatalf("a backlog of %d bytes after 20 MiB at once: values moved during the load", backlog)
	}
	l.w.pass(longestPause - time.Millisecond)
	if l.backlog() != backlog {
		t.Errorf("values moved within %s of the load", l.w.now.Sub(began))
	}
	l.w.pass(rank.IdleAfter - longestPause)
	backlog, began = l.backlog(), l.w.now
	l.catchUp()
	least := atHighRate(uint64(backlog) - stepBytes)
	if took := l.w.now.Sub(began); backlog < 2*stepBytes || took < least || took > 2*(longestPause+least) {
		t.Errorf("%d bytes moved in %s of simulated time, want a little more than %s", backlog, took, least)
	}
}

func TestABacklogShrinksInShortStepsAtTheLowRateWhileValuesArrive(t *testing.T) {
	l := newShortLog(t, 1<<30, false)
	l.burst(20)
	l.w.pass(2 * longestPause) // the move has kept up with the last checkpoint
	before, transactions := l.backlog(), l.process.loop.store.Stats().Transactions
	for range 20 {
		l.values = append(l.values, "new")
		l.w.appendAll([]string{"new"})
		l.w.pass(100 * time.Millisecond)
	}
	moved, steps := before-l.backlog(), int64(l.process.loop.store.Stats().Transactions-transactions)
	if moved < lowRate || moved > 3*lowRate || moved > steps*stepBytes/2 {
		t.Errorf("%d bytes moved in %d steps within 2 s", moved, steps)
	}
	l.catchUp()
}

func TestTheMoveKeepsUpWithValuesThatArriveFasterThanTheLowRate(t *testing.T) {
	l := newShortLog(t, 1<<30, false)
	for range 24 {
		l.burst(1)
		l.w.pass(time.Second / 12)
	}
	if backlog := l.backlog(); backlog > stepBytes {
		t.Errorf("a backlog of %d bytes after 2 s with 12 MiB each", backlog)
	}
	l.catchUp()
}

func TestTheMoveRestsForOtherWorkUnlessItMustKeepUp(t *testing.T) {
	now := protocol.Time(time.Minute)
	var p pace
	p.moved(now, stepBytes, time.Second)
	if got := p.next().Sub(now); got != time.Second {
		t.Errorf("the next step is due after %v, want the rest of 1 s", got)
	}
	p.checkpointed(now, 1<<20)
	if got := p.next().Sub(now); got > longestPause {
		t.Errorf("the next step is due %v after a checkpoint", got)
	}
}

func TestTheBacklogTakesOnlyTheSpareSpaceOfTheDisk(t *testing.T) {
	l := newShortLog(t, 258<<20, false)
	l.process.loop.o.ReserveBytes = 256 << 20
	for range 8 {
		if l.burst(1); l.backlog() > 2<<20+512<<10 {
			t.Fatalf("a backlog of %d bytes with 2 MiB to spare", l.backlog())
		}
	}
	l.catchUp()
}

// Moving the whole backlog at once would block the event loop.
func TestTheBacklogShrinksStepByStepWhenTheDiskFillsUp(t *testing.T) {
	l := newShortLog(t, 1<<30, false)
	l.random = true // so that a step moves only stepWritten
	l.burst(24)
	before := l.backlog()
	l.free = backlogEndsAt
	l.burst(1)
	if gain := before - l.backlog(); gain < 2*stepBytes-1<<20 || gain > 4*stepBytes {
		t.Errorf("the backlog of %d bytes shrank by %d, want %d for each of two or three checkpoints", before, gain, stepBytes)
	}
}

func TestTheMoveLeavesTheSpaceForATrim(t *testing.T) {
	for _, free := range []int64{5 << 20, rebuilds.TrimBytes + 1000} {
		l := newShortLog(t, free, false)
		l.random = true
		l.burst(4)
		if l.w.pass(2 * time.Second); l.backlog() < 3<<20 {
			t.Errorf("with %d bytes free, values have moved: the backlog has %d bytes", free, l.backlog())
		}
		l.free = rebuilds.TrimBytes + 2*stepWritten
		l.catchUp()
	}
}

func TestALargeStepIsFollowedByItsWholePause(t *testing.T) {
	var p pace
	p.moved(1, highRate, 0)
	p.delay(2, time.Millisecond)
	if want := protocol.Time(1).Add(time.Second); p.at != want {
		t.Errorf("the next step is due at %v, want %v", p.at, want)
	}
}

// sleepy records what a process reports to a transport that lets it sleep.
type sleepy struct {
	*wire
	last transport.Activity
}

func (s *sleepy) Now() time.Time               { return time.Time{} }
func (s *sleepy) EndTurn(a transport.Activity) { s.last = a }

// A follower that reported Busy would time out while its leader sleeps.
func TestABacklogKeepsAGroupAwakeWithoutBeingBusy(t *testing.T) {
	l := newShortLog(t, 1<<30, false)
	s := &sleepy{wire: l.wire}
	l.process.server.sleeper = s
	l.burst(12)
	if l.w.pass(longestPause + time.Millisecond); s.last != transport.Idle {
		t.Errorf("activity %d with a backlog, want %d", s.last, transport.Idle)
	}
	l.catchUp()
	if l.w.pass(time.Second); s.last != transport.Settled {
		t.Errorf("activity %d without a backlog, want %d", s.last, transport.Settled)
	}
}

func TestTheBacklogMovesAfterARestartWithoutNewValues(t *testing.T) {
	l := newShortLog(t, 1<<30, false)
	l.burst(4)
	l.crash()
	if l.start(); l.backlog() == 0 {
		t.Fatal("there is no backlog")
	}
	l.catchUp()
}

func TestTheMoveWaitsForAProcessThatReadsTheStore(t *testing.T) {
	l := newShortLog(t, 1<<30, true)
	l.burst(3)
	pin, err := l.process.loop.store.DB.Pin()
	must(t, err)
	l.w.pass(2 * time.Second)
	select {
	case <-pin.Lost():
		t.Error("the move ended the reader's view")
	default:
	}
	pin.Release()
	l.catchUp()
}

func TestAStepOfTheMoveIsOneTransaction(t *testing.T) {
	l := newShortLog(t, 1<<30, false)
	l.burst(12)
	stats := func() storage.Stats { return l.process.loop.store.Stats() }
	l.w.now = l.w.now.Add(rank.IdleAfter) // steps are shorter while values arrive
	before := stats().Transactions
	l.catchUp()
	if n := stats().Transactions - before; n < 2 || n > 4 {
		t.Errorf("%d transactions for 11 MiB, want steps of 4 MiB", n)
	}
}

// bbolt allocates memory for each value.
func TestTheMoveReusesItsMemory(t *testing.T) {
	l := newShortLog(t, 1<<30, true)
	l.random = true
	l.burst(17)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // a sync.Pool has items for each processor
	// The compressors allocate their memory at their first use, and a larger machine has more of them.
	for range 4 {
		_, err := l.process.loop.background.worker.moveStep(fullStep)
		must(t, err)
	}
	var before, after runtime.MemStats
	var moved uint64
	runtime.ReadMemStats(&before)
	for range 10 {
		bytes, err := l.process.loop.background.worker.moveStep(fullStep)
		must(t, err)
		moved += bytes
	}
	runtime.ReadMemStats(&after)
	const most = 1.5
	if allocated := after.TotalAlloc - before.TotalAlloc; moved < 8<<20 || float64(allocated) > most*float64(moved) {
		t.Errorf("%d bytes allocated to move %d", allocated, moved)
	}
}

func TestACheckpointIsHurriedOnlyAtAHighRate(t *testing.T) {
	l := newShortLog(t, 1<<30, false)
	l.w.appendAll(numbered(strings.Repeat("y", 1000), 600))
	if w := l.process.loop.background.worker; w.store.Stats().Checkpoints == 0 || w.hurried {
		t.Error("want a checkpoint that is not hurried after one value at a time")
	}
	if l.burst(2); !l.process.loop.background.worker.hurried {
		t.Error("not hurried after 2 MiB at once")
	}
	if hurries(15<<20, time.Second) || !hurries(17<<20, time.Second) {
		t.Error("want the limit of docs/internals/storage.md, 16 MiB per second")
	}
}

func TestAValueIsWrittenOnceToTheLogAndOnceWhenItMoves(t *testing.T) {
	l := newShortLog(t, 1<<30, false)
	l.random = true
	check := func(when string, least, most float64) {
		stats := l.process.loop.store.Stats()
		if times := float64(stats.Log.Bytes+stats.SavedBytes) / float64(len(strings.Join(l.values, ""))); times < least || times > most {
			t.Errorf("%s, each byte was written %.2f times, want %v to %v", when, times, least, most)
		}
	}
	l.burst(16)
	check("before the move", 1, 1.1)
	l.catchUp()
	check("after the move", 1.9, 2.1)
}
