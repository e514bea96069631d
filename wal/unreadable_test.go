package wal

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/vfs"
)

// badDisk cannot read one block, nor write a part of it, until all of it is written or its file is removed.
type badDisk struct {
	vfs.FS
	path  string
	block int64 // its offset
	after int   // reads of the block that still succeed
}

func (d *badDisk) Open(path string) (vfs.File, error) {
	f, err := d.FS.Open(path)
	return badFile{f, d, path}, err
}

func (d *badDisk) OpenRead(path string) (vfs.File, error) { return d.Open(path) }

func (d *badDisk) Remove(path string) error {
	if path == d.path {
		d.path = ""
	}
	return d.FS.Remove(path)
}

type badFile struct {
	vfs.File
	disk *badDisk
	path string
}

func (f badFile) meets(p []byte, off int64) bool {
	return f.path == f.disk.path && off < f.disk.block+vfs.BlockBytes && off+int64(len(p)) > f.disk.block
}

func (f badFile) ReadAt(p []byte, off int64) (int, error) {
	if f.meets(p, off) {
		if f.disk.after--; f.disk.after < 0 {
			return 0, &fs.PathError{Op: "read", Path: f.path, Err: syscall.EIO}
		}
	}
	return f.File.ReadAt(p, off)
}

func (f badFile) WriteAt(p []byte, off int64) (int, error) {
	if f.meets(p, off) && f.disk.after <= 0 {
		if off > f.disk.block || off+int64(len(p)) < f.disk.block+vfs.BlockBytes {
			return 0, &fs.PathError{Op: "write", Path: f.path, Err: syscall.EIO}
		}
		f.disk.path = ""
	}
	return f.File.WriteAt(p, off)
}

// fiveBlocks returns a log whose records 0 to 4 begin in the blocks with these numbers, and end in the next ones.
func fiveBlocks(t *testing.T) (Options, *badDisk) {
	mem := newMem(t, 1)
	d := &badDisk{FS: mem}
	o := options(d)
	o.SegmentBytes = 2 * blockBytes
	l, _, _, err := tryOpen(o, Position{})
	must(t, err)
	for _, digit := range "01234" {
		commit(t, l, strings.Repeat(string(digit), vfs.BlockBytes))
	}
	mem.Kill()
	d.path = segmentPath(1)
	return o, d
}

func TestAnUnreadableBlockCostsOnlyItsRecords(t *testing.T) {
	for block, want := range []string{"1234", "234", "034", "014", "012", "0123"} {
		o, d := fiveBlocks(t)
		must(t, d.Remove(endPath(testDir))) // even then, the last batch is not taken for a torn one
		d.block = int64(block) * vfs.BlockBytes
		if _, _, _, err := tryOpen(o, Position{}); !errors.Is(err, ErrCorrupt) || !errors.Is(err, syscall.EIO) {
			t.Fatalf("block %d: %v", block, err)
		}
		_, records, err := salvage(o, Position{})
		must(t, err)
		got := ""
		for _, r := range records {
			got += r[:1]
		}
		if got != want {
			t.Errorf("block %d: records %s, want %s", block, got, want)
		}
	}
}

func TestAnUnreadableBlockWithoutRecordsIsReplaced(t *testing.T) {
	for _, bad := range []badDisk{
		{path: endPath(testDir)},
		{path: segmentPath(1), block: 6 * vfs.BlockBytes},
		{path: segmentPath(1), block: 5*vfs.BlockBytes + blockBytes},
	} {
		o, d := fiveBlocks(t)
		d.path, d.block = bad.path, bad.block
		if _, records, _, err := tryOpen(o, Position{}); err != nil || len(records) != 5 || d.path != "" {
			t.Errorf("%+v: %d records, %v", d, len(records), err)
		}
	}
}

func TestABlockThatFailsAtALaterReadIsNotOverwritten(t *testing.T) {
	for after := range 5 {
		o, d := fiveBlocks(t)
		want := readFile(t, d.FS, segmentPath(1))
		d.block, d.after = 4*vfs.BlockBytes, after
		_, _, _, err := tryOpen(o, Position{})
		if d.after < 0 && !errors.Is(err, ErrCorrupt) || !slices.Equal(readFile(t, d.FS, segmentPath(1)), want) {
			t.Errorf("after %d reads: %v, or the segment has changed", after, err)
		}
	}
}

func TestASpareFileWithAnUnreadableHeaderIsReused(t *testing.T) {
	o, d := fiveBlocks(t)
	l, _, err := salvage(o, Position{})
	must(t, err)
	must(t, l.DropBefore(l.End()))
	d.path = filePath(testDir, 1, kindSpare)
	must(t, l.Prepare())
	if d.path != "" {
		t.Error("the block was not replaced")
	}
}
