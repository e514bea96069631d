package wal

import (
	"slices"
	"strings"
	"testing"

	"paxos/vfs"
)

var filler = strings.Repeat("f", 600) // three of these fill a segment

// fill commits batches until the end of the log is in the given segment.
func fill(t tester, l *Log, segment uint64) (end Position) {
	t.Helper()
	for l.End().Segment < segment {
		end = commit(t, l, filler)
	}
	return end
}

func TestDroppedSegmentsAreRecycledUnderNewNumbers(t *testing.T) {
	fsys := newMem(t, 1)
	l, _, _ := open(t, fsys, Position{})
	must(t, l.DropBefore(fill(t, l, 4)))
	if s := l.Stats(); s.Segments != 1 || s.Spares != 3 || s.Created != 4 || s.DiskBytes != 4*testSegment {
		t.Errorf("after dropping three of four: %+v", s)
	}
	from := fill(t, l, 6)
	if s := l.Stats(); s.Recycled != 2 || s.Spares != 1 || s.Created != 4 {
		t.Errorf("after two more: %+v", s)
	}
	must(t, l.Close())
	_, records, report := open(t, fsys, from)
	if len(records) != 0 || report.End.Segment != 6 {
		t.Errorf("after reopening: %d records, %+v", len(records), report)
	}
}

func TestOldFramesInARecycledSegmentAreNotSeen(t *testing.T) {
	fsys := newMem(t, 1)
	l, _, _ := open(t, fsys, Position{})
	from := fill(t, l, 2)
	must(t, l.DropBefore(from))
	fill(t, l, 3) // reuses the file of segment 1
	if !strings.Contains(string(readFile(t, fsys, segmentPath(3))[headerBytes+700:]), "ffff") {
		t.Fatal("the file has no old frames")
	}
	fsys.Kill()
	_, records, report := open(t, fsys, from)
	if want := 3; len(records) != want || report.Torn || report.Cut == 0 {
		t.Errorf("%d records, want %d; %+v", len(records), want, report)
	}
}

func TestNoMoreSparesAreKeptThanAsked(t *testing.T) {
	for keep, want := range map[int]int{0: 4, 2: 2, -1: 0} {
		fsys := newMem(t, 1)
		o := options(fsys)
		o.KeepRecycled = keep
		l, _, _, err := tryOpen(o, Position{})
		must(t, err)
		must(t, l.DropBefore(fill(t, l, 8)))
		if s := l.Stats(); s.Spares != want || s.Segments != 1 {
			t.Errorf("keep %d: %+v", keep, s)
		}
		must(t, l.Close())
	}
}

func TestNothingNeededIsDropped(t *testing.T) {
	fsys := newMem(t, 1)
	l, _, _ := open(t, fsys, Position{})
	end := fill(t, l, 3)
	if err := l.DropBefore(Position{Segment: end.Segment + 1, Offset: headerBytes}); err == nil {
		t.Error("dropped beyond the end")
	}
	must(t, l.DropBefore(Position{}))
	must(t, l.DropBefore(Position{Segment: 1, Offset: 500}))
	if s := l.Stats(); s.Segments != 3 {
		t.Errorf("%d segments left, want 3", s.Segments)
	}
	must(t, l.Close())
}

func TestSegmentsOfAnotherSizeAreReadAndPassedOver(t *testing.T) {
	fsys := newMem(t, 1)
	l, _, _ := open(t, fsys, Position{})
	commit(t, l, "small segment")
	must(t, l.Prepare()) // a small segment stays prepared
	must(t, l.Close())

	o := options(fsys)
	o.SegmentBytes = 4 * testSegment
	l, records, _, err := tryOpen(o, Position{})
	must(t, err)
	wantRecords(t, records, "small segment")
	big := strings.Repeat("b", 2*testSegment)
	if end := commit(t, l, big); end.Segment != 3 {
		t.Errorf("end %v, want segment 3", end)
	}
	must(t, l.Close())
	l, records, _ = open(t, fsys, Position{})
	wantRecords(t, records, "small segment", big)
	must(t, l.DropBefore(l.End()))
	if s := l.Stats(); s.Spares != 2 || s.Segments != 1 {
		t.Errorf("%+v", s)
	}
	must(t, l.Close())
}

func TestPrepareDoesItsWorkOnce(t *testing.T) {
	fsys := vfs.NewFaulty(newMem(t, 1), vfs.Fault{})
	l, _, _ := open(t, fsys, Position{})
	commit(t, l, "a")
	must(t, l.Prepare())
	before := fsys.Count(vfs.OpAny)
	must(t, l.Prepare())
	if n := fsys.Count(vfs.OpAny) - before; n != 0 {
		t.Errorf("a second Prepare took %d operations", n)
	}
	must(t, l.Close())
}

// Segments for large commits are allocated, but not filled
// with zeros first. The power fails at every operation.
func TestLargeCommitsAreWrittenOnce(t *testing.T) {
	mem, w := newMem(t, 1), new(referenceLog)
	zeroed := map[string]int{}
	o := options(&watched{under: mem, before: func(op operation) bool {
		if op.kind == vfs.OpWrite && strings.Trim(string(op.data), "\x00") == "" {
			zeroed[op.path] += len(op.data)
		}
		crashed := *w
		crashed.reopen(t, mem.Crash())
		return true
	}})
	o.SegmentBytes = 256 << 10
	l, _, _, err := tryOpen(o, Position{})
	must(t, err)
	for l.End().Segment < 3 {
		_, err := w.commit(l, w.next(1, maxZeroedCommit))
		must(t, err)
		must(t, l.Prepare())
	}
	must(t, l.Close())
	if len(zeroed) != 1 || zeroed[filePath(testDir, 1, kindNew)] != 256<<10 {
		t.Errorf("filled with zeros: %v, want only the first segment, created before any commit", zeroed)
	}
}

// evicting records the files that a log evicts.
type evicting struct {
	vfs.FS
	paths []string
}

func (e *evicting) Evict(path string) { e.paths = append(e.paths, path) }

func TestOnlyALogWithLargeCommitsEvictsItsOldSegments(t *testing.T) {
	for bytes, want := range map[int][]string{100: nil, 2 * maxZeroedCommit: {filePath(testDir, 1, kindSegment)}} {
		fsys, w := &evicting{FS: newMem(t, 1)}, new(referenceLog)
		o := options(fsys)
		o.SegmentBytes = 256 << 10
		l, _, _, err := tryOpen(o, Position{})
		must(t, err)
		l.cachedSegments = 2
		for l.End().Segment < 3 {
			_, err := w.commit(l, w.next(1, bytes))
			must(t, err)
			must(t, l.Prepare())
		}
		must(t, l.Close())
		if !slices.Equal(fsys.paths, want) {
			t.Errorf("commits of %d bytes: evicted %q, want %q", bytes, fsys.paths, want)
		}
	}
}
