package wal

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/lab/testutil/size"
	"paxos/vfs"
)

const sparseSegment = 4 << 20

// shortLog makes a closed log with the record "a" and a prepared segment.
func shortLog(t *testing.T, o Options) Options {
	o.SegmentBytes = sparseSegment
	l, _, _, err := tryOpen(o, Position{})
	must(t, err)
	commit(t, l, "a")
	must(t, l.Prepare())
	must(t, l.Close())
	return o
}

// afterAHole runs a test on short logs on a real disk. Its function put writes data far after the last batch.
func afterAHole(t *testing.T, test func(t *testing.T, o Options, at Position, put func([]byte))) {
	for _, at := range []Position{{1, 2 << 20}, {1, 3<<20 - 8}, {1, sparseSegment - markerBytes}, {2, 2 << 20}} {
		for _, state := range []string{"only in the cache", "only on the disk"} {
			t.Run(fmt.Sprint(at, " ", state), func(t *testing.T) {
				o := shortLog(t, diskOptions(filepath.Join(t.TempDir(), "log")))
				path := SegmentPath(o.Dir, at.Segment)
				test(t, o, at, func(data []byte) {
					f, err := o.FS.Open(path)
					must(t, err)
					defer f.Close()
					_, err = f.WriteAt(data, at.Offset)
					must(t, err)
					if state == "only on the disk" {
						must(t, f.Sync())
						if cache, ok := o.FS.(vfs.Evicter); ok { // on Linux, the one system whose holes are trusted
							cache.Evict(path)
						}
					}
				})
			})
		}
	}
}

func laterMarker(at Position) []byte { return new(Batch).seal(typeClose, 9, testID, at)[0] }

func wantLaterMarker(t *testing.T, o Options, at Position) {
	t.Helper()
	_, _, _, err := tryOpen(o, Position{})
	if want := fmt.Sprintf("stands in %s at %d", SegmentPath(o.Dir, at.Segment), at.Offset); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want a batch that %s", err, want)
	}
}

func TestALaterMarkerAfterAHoleIsFound(t *testing.T) {
	afterAHole(t, func(t *testing.T, o Options, at Position, put func([]byte)) {
		put(laterMarker(at))
		wantLaterMarker(t, o, at)
	})
}

func TestARemnantAfterAHoleIsZeroed(t *testing.T) {
	afterAHole(t, func(t *testing.T, o Options, at Position, put func([]byte)) {
		remnant := bytes.Repeat([]byte{'r'}, markerBytes)
		put(remnant)
		l, records, _, err := tryOpen(o, Position{})
		must(t, err)
		wantRecords(t, records, "a")
		must(t, l.Close())
		data, err := os.ReadFile(SegmentPath(o.Dir, at.Segment))
		must(t, err)
		if got := data[at.Offset:][:len(remnant)]; !bytes.Equal(got, zeros[:len(remnant)]) {
			t.Errorf("%q is left", got)
		}
	})
}

// holeyDisk has files that all give the same answer to DataEnd.
type holeyDisk struct {
	vfs.FS
	end  int64
	err  error
	read int // bytes
}

func (d *holeyDisk) Open(path string) (vfs.File, error) {
	f, err := d.FS.Open(path)
	return holeyFile{f, d}, err
}

type holeyFile struct {
	vfs.File
	disk *holeyDisk
}

func (f holeyFile) DataEnd() (int64, error) { return f.disk.end, f.disk.err }

func (f holeyFile) ReadAt(p []byte, off int64) (int, error) {
	f.disk.read += len(p)
	return f.File.ReadAt(p, off)
}

func TestAHoleIsNotReadButItsSegmentIsSynced(t *testing.T) {
	o := shortLog(t, options(vfs.NewMem(1)))
	faulty := vfs.NewFaulty(o.FS, vfs.Fault{})
	holey := &holeyDisk{FS: faulty, end: 1024}
	o.FS = holey
	_, records, _, err := tryOpen(o, Position{})
	must(t, err)
	wantRecords(t, records, "a")
	if writes, syncs := faulty.Count(vfs.OpWrite), faulty.Count(vfs.OpSync); holey.read > 8*vfs.BlockBytes || writes != 1 || syncs != 2 {
		t.Errorf("%d bytes read, %d writes, %d syncs; want a few blocks, the last batch, and both segments", holey.read, writes, syncs)
	}
}

func TestEverythingIsReadIfTheHoleIsInDoubt(t *testing.T) {
	for name, c := range map[string]struct {
		disk holeyDisk
		next []byte // follows a batch that ends with the first block
	}{
		"an error":               {disk: holeyDisk{end: vfs.BlockBytes, err: syscall.EIO}},
		"a batch in the hole":    {disk: holeyDisk{end: 0}},
		"damage in the hole":     {disk: holeyDisk{end: vfs.BlockBytes}, next: []byte("damage")},
		"an end beyond the file": {disk: holeyDisk{end: 2 * sparseSegment}},
	} {
		t.Run(name, func(t *testing.T) {
			f := &forged{id: 1, data: make([]byte, sparseSegment), off: headerBytes}
			copy(f.data, header{id: 1, logID: testID, size: sparseSegment}.encode())
			f.batch(1, strings.Repeat("x", vfs.BlockBytes-headerBytes-frameHeaderBytes-markerBytes))
			copy(f.data[f.off:], c.next)
			c.disk.FS = vfs.NewMem(1)
			at := Position{1, 2 << 20}

			damaged := slices.Clone(f.data)
			copy(damaged[at.Offset:], laterMarker(at))
			writeFile(t, c.disk.FS, segmentPath(1), damaged)
			wantLaterMarker(t, options(&c.disk), at)

			f.writeTo(t, c.disk.FS)
			if _, records, _ := open(t, &c.disk, Position{}); len(records) != 1 {
				t.Errorf("%d records, want 1", len(records))
			}
		})
	}
}

// sparseDisk reports all zeros at the end of a file as a hole, which is the most that a file system may do.
type sparseDisk struct{ vfs.FS }

func (d sparseDisk) Open(path string) (vfs.File, error) {
	f, err := d.FS.Open(path)
	return sparseFile{f}, err
}

type sparseFile struct{ vfs.File }

func (f sparseFile) DataEnd() (int64, error) {
	size, err := f.Size()
	if err != nil {
		return 0, err
	}
	data := make([]byte, size)
	_, err = f.ReadAt(data, 0)
	return int64(len(bytes.TrimRight(data, "\x00"))), err
}

func TestSkippingHolesLosesNothingAfterKillsAndPowerFailures(t *testing.T) {
	all := operations(t)
	for n := 1; n <= all; n += size.Stride(7) {
		mem := vfs.NewMem(uint64(n))
		mem.TearSectors(n%2 == 1)
		w := &referenceLog{segmentBytes: 4 * vfs.BlockBytes} // a hole consists of whole blocks
		for life := range 6 {
			failing := vfs.NewFaulty(mem, vfs.Fault{N: 1 + (n+life*29)%all, Forever: true, Short: life%3 == 0, Err: errors.New("the process ends")})
			_ = w.life(t, sparseDisk{failing}, 4*lifeBatches)
			if life%2 == 0 {
				mem.Kill()
				continue
			}
			mem = mem.Crash()
			o := options(sparseDisk{mem})
			o.SegmentBytes = w.segmentBytes
			_, records, _, err := tryOpen(o, w.from)
			must(t, err)
			w.accept(t, records)
			mem = mem.Crash()
			o.FS = mem
			if _, _, report, err := tryOpen(o, w.from); err != nil || report.Cut != 0 {
				t.Fatalf("an Open that reads everything finds %d more bytes to zero: %v", report.Cut, err)
			}
			mem = w.reopen(t, mem.Crash())
		}
	}
}
