package wal

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"paxos/internal/lab/testutil/size"
	"paxos/vfs"
)

var linkedDirs = []string{"/a", "/b"}

func journalOptions(fsys vfs.FS, id uint64) Options {
	return Options{FS: fsys, Dir: "/journal", LogID: id, SegmentBytes: testSegment}
}

func openIn(fsys vfs.FS, dir string, j *Journal) (*Log, []string, error) {
	o := options(fsys)
	o.Dir, o.Journal = dir, j
	l, records, _, err := tryOpen(o, Position{})
	return l, records, err
}

// acknowledged has the records that each log must keep.
type acknowledged map[string][]string

// live is the life of a process: it checks the logs, and writes to them until an operation fails. The logs
// and the journal change their segments, some batches are too large for the journal, and one log is closed.
func (want acknowledged) live(t *testing.T, fsys vfs.FS, id uint64, batches int) error {
	t.Helper()
	j, err := OpenJournal(journalOptions(fsys, id))
	if err != nil {
		return err
	}
	var logs []*Log
	for _, dir := range linkedDirs {
		l, records, err := openIn(fsys, dir, j)
		if err != nil {
			return err
		}
		if n := len(want[dir]); len(records) < n || len(records) > n+1 || !slices.Equal(records[:n], want[dir]) {
			t.Fatalf("%s has %.12q, but %.12q were acknowledged", dir, records, want[dir])
		}
		logs, want[dir] = append(logs, l), records
	}
	var failed error
	for n := range batches {
		payload := fmt.Sprintf("%d.%d%s", id, n, strings.Repeat("x", 150))
		if n%11 == 10 {
			payload += strings.Repeat("y", 1000)
		}
		l := logs[n%3%2]
		if _, err := l.Commit(batchOf(payload)); err != nil {
			failed = err // the other log goes on if it can
		} else {
			want[l.dir] = append(want[l.dir], asRecords(payload)...)
		}
		if len(j.Due()) > 0 {
			<-j.Due()
			failed = errors.Join(failed, j.Trim())
		}
	}
	return errors.Join(failed, logs[0].Close())
}

// Each operation of a life fails in turn, those of the replay included. Then the power fails: at
// once, or during the next start, which has relied on what was only visible.
func TestNoFaultLosesABatchThatTheJournalAcknowledged(t *testing.T) {
	for _, forever := range []bool{false, true} {
		for n, done := 1, false; !done; n += size.Stride(11) {
			for restart := 0; restart < 50; restart += 2 + n%7 {
				want, mem := acknowledged{}, vfs.NewMem(uint64(n+restart))
				mem.TearSectors(true)
				must(t, want.live(t, mem, 1, 8))
				mem = mem.Crash()
				fault := vfs.Fault{Kinds: vfs.OpChange, N: n, Forever: forever, Short: true, Err: syscall.EIO}
				fsys := vfs.NewFaulty(mem, fault)
				err := want.live(t, fsys, 2, 30)
				if done = err == nil; done && n < 100 || !done && !errors.Is(err, syscall.EIO) {
					t.Fatalf("%+v: %v", fault, err)
				}
				if restart > 0 {
					mem.FailWriteback()
					mem.Kill()
					fsys.Arm(vfs.Fault{Kinds: vfs.OpChange, N: restart, Forever: true, Err: syscall.EIO})
					_ = want.live(t, fsys, 3, 2)
				}
				if err := want.live(t, mem.Crash(), 4, 1); err != nil {
					t.Fatalf("%+v, then at %d: %v", fault, restart, err)
				}
			}
		}
	}
}

func TestALinkedLogIsRefusedWithoutItsJournal(t *testing.T) {
	mem := vfs.NewMem(1)
	must(t, acknowledged{}.live(t, mem, 1, 5))
	mem = mem.Crash()
	if _, _, err := openIn(mem, "/b", nil); !errors.Is(err, ErrLinked) {
		t.Errorf("a log that was open: %v", err)
	}
	if _, _, err := openIn(mem, "/a", nil); err != nil {
		t.Errorf("a log that was closed: %v", err)
	}
}

// A log that Trim has synced commits again, while Trim waits for another one.
func TestTrimKeepsTheCopiesThatArriveMeanwhile(t *testing.T) {
	for seed := range uint64(20) {
		mem := vfs.NewMem(seed)
		j, err := OpenJournal(journalOptions(mem, 1))
		must(t, err)
		a, _, err := openIn(mem, "/a", j)
		must(t, err)
		b, _, err := openIn(mem, "/b", j)
		must(t, err)
		commit(t, a, "before")
		commit(t, b, "before")
		b.syncFile = func(f vfs.File) error {
			commit(t, a, "meanwhile")
			return f.Sync()
		}
		must(t, j.Trim())
		if seed%2 == 0 {
			must(t, j.Trim())
		}
		mem = mem.Crash()
		must(t, ReplayJournal(mem, "/journal"))
		_, records, err := openIn(mem, "/a", nil)
		must(t, err)
		wantRecords(t, records, "before", "meanwhile")
	}
}

func TestCopiesAreNotReplayedIntoALogThatWasReplaced(t *testing.T) {
	mem := vfs.NewMem(1)
	j, err := OpenJournal(journalOptions(mem, 1))
	must(t, err)
	l, _, err := openIn(mem, "/a", j)
	must(t, err)
	commit(t, l, "old")
	commit(t, l, "older")
	must(t, l.Close())
	must(t, removeInOrder(mem, SegmentPath("/a", 1), endPath("/a")))
	l, _, err = openIn(mem, "/a", j)
	must(t, err)
	commit(t, l, "new")
	mem = mem.Crash()
	must(t, ReplayJournal(mem, "/journal"))
	_, records, err := openIn(mem, "/a", nil)
	must(t, err)
	wantRecords(t, records, "new")
}

func TestAJournalThatIsNotTrimmedStopsGrowing(t *testing.T) {
	mem := vfs.NewMem(1)
	j, err := OpenJournal(journalOptions(mem, 1))
	must(t, err)
	l, _, err := openIn(mem, "/a", j)
	must(t, err)
	for range 500 {
		commit(t, l, "x")
	}
	if n := j.log.Stats().Segments; n > maxJournalSegments {
		t.Errorf("%d segments", n)
	}
}

func TestLogsThatWaitTogetherShareOneSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem(1)
		var disk chan struct{} // if not nil, the journal's syncs wait for it
		o := journalOptions(mem, 1)
		o.SegmentBytes = 64 << 10
		o.Sync = func(f vfs.File) error {
			if disk != nil {
				<-disk
			}
			return f.Sync()
		}
		j, err := OpenJournal(o)
		must(t, err)
		disk = make(chan struct{})
		before := j.log.Stats().Syncs
		var all sync.WaitGroup
		for i := range 16 {
			l, _, err := openIn(mem, fmt.Sprint("/", i), j)
			must(t, err)
			all.Go(func() { commit(t, l, "x") })
			synctest.Wait()
			if !l.End().IsZero() {
				t.Error("a batch was acknowledged before the sync")
			}
		}
		close(disk)
		all.Wait()
		if syncs := j.log.Stats().Syncs - before; syncs != 2 {
			t.Errorf("%d syncs, want one for the first log and one for the others", syncs)
		}
	})
}

// Tools open a store without its journal only if that is gone: it may have the newest votes.
func TestAJournalThatCannotBeReadIsNotTakenForGone(t *testing.T) {
	mem := vfs.NewMem(1)
	must(t, acknowledged{}.live(t, mem, 1, 5))
	mem = mem.Crash()
	for n := 1; n <= 5; n++ { // the size of the link; open and read it, and the start of the journal
		if !AwaitsReplay(vfs.NewFaulty(mem, vfs.Fault{N: n, Err: syscall.EIO}), "/b", "/journal") {
			t.Errorf("operation %d fails, and the log awaits no replay", n)
		}
	}
}

func TestAJournalWithADamagedPathIsKeptUntilItsLogIsGivenUp(t *testing.T) {
	mem := vfs.NewMem(1)
	must(t, acknowledged{}.live(t, mem, 1, 5))
	mem = mem.Crash()
	path := filePath("/journal", 2, kindLinked)
	must(t, vfs.Replace(mem, path, bytes.Replace(readFile(t, mem, path), []byte("/b"), []byte("/a"), 1)))
	if err := ReplayJournal(mem, "/journal"); !errors.Is(err, ErrCorrupt) || !AwaitsReplay(mem, "/b", "/journal") {
		t.Fatalf("replay with a damaged path: %v", err)
	}
	must(t, mem.Remove(path))
	j, err := OpenJournal(journalOptions(mem, 2))
	must(t, err)
	if _, _, err := openIn(mem, "/b", j); !errors.Is(err, ErrLinked) || AwaitsReplay(mem, "/b", "/journal") {
		t.Errorf("a log that was given up: %v", err)
	}
}
