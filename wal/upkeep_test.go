package wal

import (
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/size"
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

// zerosWritten commits batches of the given sizes, again and again until the log has reached its second
// segment, and returns the bytes of zeros that it wrote. The power fails at every operation,
// or at the small size at every seventh.
func zerosWritten(t *testing.T, sizes ...int) (zeros int) {
	mem, w, operations := newMem(t, 1), new(referenceLog), 0
	o := options(&watched{under: mem, before: func(op operation) bool {
		if op.kind == vfs.OpWrite && strings.Trim(string(op.data), "\x00") == "" {
			zeros += len(op.data)
		}
		if operations++; operations%size.Stride(7) == 0 {
			crashed := *w
			crashed.reopen(t, mem.Crash())
		}
		return true
	}})
	o.SegmentBytes = 2 * blockBytes
	l, _, _, err := tryOpen(o, Position{})
	must(t, err)
	for i := 0; l.End().Segment < 2; i++ {
		_, err := w.commit(l, w.next(1, sizes[i%len(sizes)]))
		must(t, err)
		must(t, l.Prepare())
	}
	must(t, l.Close())
	return zeros
}

func TestOnlySmallBatchesArePrecededByZeros(t *testing.T) {
	if n := zerosWritten(t, smallBatch-100); n < 2*blockBytes {
		t.Errorf("small batches: %d bytes of zeros for a segment of %d and the start of the next", n, 2*blockBytes)
	}
	if n := zerosWritten(t, 9*smallBatch); n != 0 {
		t.Errorf("large batches: %d bytes of zeros", n)
	}
	if n := zerosWritten(t, 9*smallBatch, 100, 100, 100); n > blockBytes {
		t.Errorf("some small batches among large ones: %d bytes of zeros", n)
	}
}

// directed records where its files were asked to bypass the cache.
type directed struct {
	vfs.FS
	ends []int64
}

type directedFile struct {
	vfs.File
	fs *directed
}

func (d *directed) Create(path string) (vfs.File, error) {
	f, err := d.FS.Create(path)
	return directedFile{f, d}, err
}

func (d *directed) Open(path string) (vfs.File, error) {
	f, err := d.FS.Open(path)
	return directedFile{f, d}, err
}

func (f directedFile) Direct(end int64) vfs.File {
	f.fs.ends = append(f.fs.ends, end)
	return f.File
}

func TestEverySegmentBypassesTheCacheFromTheEndOfItsData(t *testing.T) {
	fsys := &directed{FS: newMem(t, 1)}
	l, _, _ := open(t, fsys, Position{})
	for l.End().Segment < 2 {
		commit(t, l, "a record")
	}
	must(t, l.Close())
	l, _, _ = open(t, fsys, Position{})
	if want := []int64{headerBytes, headerBytes, l.End().Offset}; !slices.Equal(fsys.ends, want) {
		t.Errorf("direct writes from %v on, want %v", fsys.ends, want)
	}
	must(t, l.Close())
}

func TestALogWithAJournalUsesTheCacheAndWritesNoZeros(t *testing.T) {
	mem := newMem(t, 1)
	j, err := OpenJournal(journalOptions(mem, 7))
	must(t, err)
	faulty := vfs.NewFaulty(mem, vfs.Fault{})
	o := options(faulty)
	o.SegmentBytes, o.Journal = 2*blockBytes, j
	l, _, _, err := tryOpen(o, Position{})
	must(t, err)
	commit(t, l, "a")
	if _, err := l.active.file.WriteAt([]byte{0}, l.off+1); err != nil || l.active.filled != 0 {
		t.Errorf("zeros up to %d; a write that only the cache takes: %v", l.active.filled, err)
	}
	must(t, l.Close())
	must(t, j.Close())
}

func TestAReusedFileGetsNoZeros(t *testing.T) {
	fsys := vfs.NewFaulty(newMem(t, 1), vfs.Fault{})
	o := options(fsys)
	o.SegmentBytes = 4 * vfs.BlockBytes
	l, _, _, err := tryOpen(o, Position{})
	must(t, err)
	for l.End().Segment < 3 {
		must(t, l.DropBefore(l.End()))
		must(t, l.Prepare())
		before := fsys.Count(vfs.OpWrite)
		end := commit(t, l, strings.Repeat("a", 5000))
		if writes := fsys.Count(vfs.OpWrite) - before; end.Segment == 3 && (writes != 2 || l.Stats().Recycled != 1) {
			t.Errorf("%d writes for a batch and its recorded end; %+v", writes, l.Stats())
		}
	}
	must(t, l.Close())
}
