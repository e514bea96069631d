package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/vfs"
)

// fillUpTo commits numbered records until the log is in a segment, and returns them.
func fillUpTo(t *testing.T, l *Log, segment uint64) (payloads []string) {
	t.Helper()
	for l.End().Segment < segment {
		payloads = append(payloads, fmt.Sprintf("%v %0200d", l.End(), 0))
		commit(t, l, payloads[len(payloads)-1])
	}
	return payloads
}

func TestADeletedPreparedSegmentIsMadeAgain(t *testing.T) {
	for name, notice := range map[string]func(*Log) error{
		"by Commit":  func(*Log) error { return nil },
		"by SyncEnd": (*Log).SyncEnd,
	} {
		t.Run(name, func(t *testing.T) {
			m := newMem(t, 1)
			l, _, _ := open(t, m, Position{})
			want := fillUpTo(t, l, 1)
			must(t, l.Prepare())
			must(t, m.Remove(segmentPath(2)))
			must(t, notice(l))
			if _, err := m.Size(segmentPath(2)); (err == nil) != (name == "by SyncEnd") {
				t.Errorf("before the next commit: %v", err)
			}
			want = append(want, fillUpTo(t, l, 3)...)
			m = m.Crash()
			_, records, _ := open(t, m, Position{})
			wantRecords(t, records, want...)
		})
	}
}

// Open leaves two prepared segments if it cuts the first batch of a segment.
func TestADeletedPreparedSegmentLeavesNoGap(t *testing.T) {
	m := newMem(t, 1)
	forge(1).batch(1, "a").writeTo(t, m)
	forge(2).torn(2, false).writeTo(t, m)
	forge(3).writeTo(t, m)
	l, _, _ := open(t, m, Position{})
	must(t, m.Remove(segmentPath(2)))
	must(t, l.Close())
	_, records, _ := open(t, m, Position{})
	wantRecords(t, records, "a")
}

func TestADeletedActiveSegmentEndsTheLog(t *testing.T) {
	for name, notice := range map[string]func(*Log) error{
		"SyncEnd":    (*Log).SyncEnd,
		"Close":      (*Log).Close,
		"Prepare":    (*Log).Prepare,
		"DropBefore": func(l *Log) error { return l.DropBefore(l.End()) },
		"leaving it": func(l *Log) error {
			l.LeaveSegment()
			_, err := l.Commit(batchOf("a"))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMem(t, 1)
			l, _, _ := open(t, m, Position{})
			fillUpTo(t, l, 2)
			must(t, l.SyncEnd())
			must(t, m.Remove(segmentPath(2)))
			wantCorrupt(t, notice(l), segmentPath(2), 0)
			if _, err := l.Commit(batchOf("b")); err == nil {
				t.Error("a later batch is acknowledged")
			}
			if _, err := m.Size(segmentPath(1)); err != nil {
				t.Error("an older segment is gone: ", err)
			}
			m.Kill()
			_, _, _, err := tryOpen(options(m), Position{})
			if !errors.Is(err, ErrCorrupt) {
				t.Errorf("Open: %v", err)
			}
		})
	}
}

func TestOnlyALogThatWritesEndsAtAFailedLookup(t *testing.T) {
	fsys := vfs.NewFaulty(newMem(t, 1), vfs.Fault{})
	l, _, _ := open(t, fsys, Position{})
	commit(t, l, "a")
	must(t, l.SyncEnd())
	fsys.Arm(vfs.Fault{Kinds: vfs.OpRead, N: 1, Forever: true, Err: syscall.EIO})
	must(t, l.SyncEnd())
	commit(t, l, "b")
	if err := l.SyncEnd(); !errors.Is(err, syscall.EIO) {
		t.Errorf("after a commit: %v", err)
	}
}

func TestPreparedSegmentsAreMadeAgainBesideCommits(t *testing.T) {
	m := newMem(t, 1)
	l, _, _ := open(t, m, Position{})
	var want []string
	for segment := uint64(2); segment < 100; segment++ {
		want = append(want, fillUpTo(t, l, segment-1)...)
		must(t, errors.Join(l.Prepare(), m.Remove(segmentPath(segment))))
		checked := make(chan error)
		go func() { checked <- l.CheckNames() }()
		l.LeaveSegment()
		want = append(want, fillUpTo(t, l, segment)...)
		must(t, <-checked)
	}
	_, records, _ := open(t, m.Crash(), Position{})
	wantRecords(t, records, want...)
}

func TestFilesThatTheLogNoLongerNeedsMayBeDeleted(t *testing.T) {
	spare := func(id uint64) string { return filePath(testDir, id, kindSpare) }
	for name, do := range map[string]func(*Log, vfs.FS) error{
		"a spare that is reused":  func(l *Log, m vfs.FS) error { return errors.Join(m.Remove(spare(2)), l.Prepare()) },
		"a spare that is removed": func(l *Log, m vfs.FS) error { return errors.Join(m.Remove(spare(1)), l.FreeSpares()) },
		"a segment that becomes a spare": func(l *Log, m vfs.FS) error {
			return errors.Join(m.Remove(segmentPath(3)), l.DropBefore(Position{Segment: 4}))
		},
		"a segment that is removed": func(l *Log, m vfs.FS) error {
			return errors.Join(m.Remove(segmentPath(6)), l.DropBefore(l.End()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMem(t, 1)
			l, _, _ := open(t, m, Position{})
			fillUpTo(t, l, 7)
			from := l.End()
			must(t, l.DropBefore(Position{Segment: 3}))
			must(t, do(l, m))
			want := fillUpTo(t, l, 12)
			m = m.Crash()
			_, records, _ := open(t, m, from)
			wantRecords(t, records, want...)
		})
	}
}

func TestASegmentThatIsDeletedWhileItIsBeingPreparedIsMadeAgain(t *testing.T) {
	m := newMem(t, 1)
	o := options(m)
	deleted := false
	o.Sync = func(f vfs.File) error {
		deleted = deleted || m.Remove(filePath(testDir, 2, kindNew)) == nil
		return f.Sync()
	}
	l, _, _, err := tryOpen(o, Position{})
	must(t, err)
	want := fillUpTo(t, l, 2)
	_, records, _ := open(t, m.Crash(), Position{})
	if wantRecords(t, records, want...); !deleted {
		t.Error("no file was deleted")
	}
}

func onDisk(dir string) Options { return Options{Dir: dir, LogID: testID, SegmentBytes: testSegment} }

func TestACopyInThePlaceOfASegmentIsNotTheSegment(t *testing.T) {
	dir := t.TempDir()
	replace := func(id uint64) {
		path := SegmentPath(dir, id)
		content, err := os.ReadFile(path)
		must(t, errors.Join(err, os.WriteFile(path+".copy", content, 0o600), os.Rename(path+".copy", path)))
	}
	l, _, _, err := tryOpen(onDisk(dir), Position{})
	must(t, err)
	want := fillUpTo(t, l, 1)
	must(t, l.Prepare())
	replace(2)
	want = append(want, fillUpTo(t, l, 2)...)
	must(t, l.Close())

	l, records, _, err := tryOpen(onDisk(dir), Position{})
	must(t, err)
	defer l.Close()
	wantRecords(t, records, want...)
	replace(2)
	wantCorrupt(t, l.SyncEnd(), SegmentPath(dir, 2), 0)
}

func TestADeletedLockFileAdmitsNoSecondWriter(t *testing.T) {
	dir := t.TempDir()
	l, _, _, err := tryOpen(onDisk(dir), Position{})
	must(t, err)
	defer l.Close()
	must(t, os.Remove(filepath.Join(dir, lockName)))
	if _, _, _, err := tryOpen(onDisk(dir), Position{}); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("the second Open: %v", err)
	}
}

func TestAPanicInTheReplayReleasesTheLock(t *testing.T) {
	m := newMem(t, 1)
	l, _, _ := open(t, m, Position{})
	commit(t, l, "a")
	must(t, l.Close())
	bug := func(Position, uint8, []byte) error { panic("a bug") }
	for name, start := range map[string]func(){
		"Open":    func() { _, _, _ = Open(options(m), Position{}, bug) },
		"Salvage": func() { _, _ = Salvage(options(m), Position{}, bug) },
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s hides the panic", name)
				}
			}()
			start()
		}()
		l, records, _ := open(t, m, Position{})
		wantRecords(t, records, "a")
		must(t, l.Close())
	}
}

func TestALogStaysInItsFolderWhenTheWorkingDirectoryChanges(t *testing.T) {
	home := t.TempDir()
	t.Chdir(home)
	journal, err := OpenJournal(onDisk("journal"))
	must(t, err)
	o := onDisk("log")
	o.Journal = journal
	l, _, _, err := tryOpen(o, Position{})
	must(t, err)
	t.Chdir(t.TempDir())
	want := fillUpTo(t, l, 3)
	must(t, errors.Join(journal.Trim(), l.Close(), journal.Close()))
	l, records, _, err := tryOpen(onDisk(filepath.Join(home, "log")), Position{})
	must(t, err)
	defer l.Close()
	wantRecords(t, records, want...)
}

// withJournal returns a log with the record "a", which is durable only in its journal.
func withJournal(t *testing.T, o Options) (*Log, *Journal) {
	journal, err := OpenJournal(journalOptions(o.FS, 1))
	must(t, err)
	o.Journal = journal
	l, _, _, err := tryOpen(o, Position{})
	must(t, err)
	commit(t, l, "a")
	return l, journal
}

var firstCopies = SegmentPath("/journal/"+journalLogName, 1)

// Without any of these files, a replay would not bring the batch back.
func TestALogOutlivesADeletedFileOfItsJournal(t *testing.T) {
	for _, path := range []string{linkPath(testDir), filePath("/journal", 1, kindLinked), "/journal/" + journalStartName, firstCopies} {
		t.Run(filepath.Base(path), func(t *testing.T) {
			for seed := range uint64(20) { // a power failure may keep what was not synced
				m := newMem(t, seed)
				l, journal := withJournal(t, options(m))
				if seed%2 == 1 { // an idle log notices it too
					must(t, errors.Join(journal.SyncEnd(), l.SyncEnd()))
				}
				must(t, m.Remove(path))
				err := errors.Join(journal.SyncEnd(), l.SyncEnd())
				if !errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), path) {
					t.Fatalf("SyncEnd: %v", err)
				}
				_, _ = l.Close(), journal.Close()
				m = m.Crash()
				must(t, ReplayJournal(m, "/journal"))
				_, records, _ := open(t, m, Position{})
				wantRecords(t, records, "a")
			}
		})
	}
}

func TestAFailedSyncIsNotRepeatedAfterTheJournalHasLostItsSegment(t *testing.T) {
	m := newMem(t, 1)
	o := options(m)
	var fail func() error
	syncs := 0
	o.Sync = func(f vfs.File) error {
		if _, inJournal := f.(copiedFile); fail == nil || inJournal {
			return f.Sync()
		}
		syncs++
		return fail()
	}
	l, journal := withJournal(t, o)
	fail = func() error {
		_, _ = m.Remove(firstCopies), journal.SyncEnd()
		return syscall.EIO
	}
	if journal.Trim() == nil || l.Close() == nil || syncs != 1 {
		t.Errorf("a call has succeeded, or there were %d syncs", syncs)
	}
}

// interrupted is a file system on which other work happens around the next lookup of a file.
type interrupted struct {
	vfs.FS
	path          string
	before, after func()
}

func (f *interrupted) Size(path string) (int64, error) {
	if path == f.path {
		f.path = ""
		f.before()
		defer f.after()
	}
	return f.FS.Size(path)
}

func TestCommitTakesNoSegmentThatWasReplacedAfterItsCheck(t *testing.T) {
	m := newMem(t, 1)
	fsys := &interrupted{FS: m}
	l, _, _ := open(t, fsys, Position{})
	commit(t, l, "a")
	must(t, l.Prepare())
	fsys.path, fsys.before = segmentPath(2), func() {}
	fsys.after = func() { must(t, errors.Join(m.Remove(segmentPath(2)), l.CheckNames())) }
	l.LeaveSegment()
	commit(t, l, "b")
	_, records, _ := open(t, m.Crash(), Position{})
	wantRecords(t, records, "a", "b")
}

func TestASegmentIsNotMadeAgainOnceItHasABatch(t *testing.T) {
	m := newMem(t, 1)
	fsys := &interrupted{FS: m}
	l, _, _ := open(t, fsys, Position{})
	commit(t, l, "a")
	must(t, l.Prepare())
	fsys.path, fsys.after = segmentPath(2), func() {}
	fsys.before = func() {
		l.LeaveSegment()
		commit(t, l, "b")
		must(t, m.Remove(segmentPath(2)))
	}
	wantCorrupt(t, errors.Join(l.CheckNames(), l.CheckNames()), segmentPath(2), 0)
}

func TestALogEndsIfAPreparedSegmentCannotBeMadeAgain(t *testing.T) {
	m := newMem(t, 1)
	forge(1).batch(1, "a").writeTo(t, m)
	forge(2).writeTo(t, m)
	forge(3).writeTo(t, m)
	fsys := vfs.NewFaulty(m, vfs.Fault{})
	l, _, _ := open(t, fsys, Position{})
	must(t, m.Remove(segmentPath(2)))
	fsys.Arm(vfs.Fault{Kinds: vfs.OpSync, N: 1, Err: syscall.EIO})
	for _, err := range []error{l.CheckNames(), l.Close()} {
		if !errors.Is(err, syscall.EIO) {
			t.Error(err)
		}
	}
}

func TestCheckNeedsTheSegmentsThatOpenKeeps(t *testing.T) {
	m := newMem(t, 1)
	l, _, _ := open(t, m, Position{})
	fillUpTo(t, l, 4)
	from := l.End()
	commit(t, l, "a")
	must(t, errors.Join(l.Close(), m.Remove(segmentPath(2))))
	o := options(m)
	o.KeepFrom = 1
	report, err := Check(o, from, nil)
	wantCorrupt(t, err, segmentPath(2), 0)
	if report.Records != 1 {
		t.Errorf("%d records are replayed", report.Records)
	}
	o.KeepFrom = 3
	_, err = Check(o, from, nil)
	must(t, err)
}
