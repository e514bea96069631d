package vfs

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// alignedOnly fails a test on a write that O_DIRECT would refuse.
type alignedOnly struct {
	File
	t *testing.T
}

func (f alignedOnly) WriteAt(p []byte, off int64) (int, error) {
	if off%BlockBytes != 0 || len(p)%BlockBytes != 0 || misalignment(p) != 0 {
		f.t.Errorf("a write of %d bytes from %p at %d is not aligned", len(p), p, off)
	}
	return f.File.WriteAt(p, off)
}

// noise returns n bytes, none of which is zero.
func noise(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(1 + rand.IntN(255))
	}
	return b
}

func TestDirectWritesOfAnyLengthAppend(t *testing.T) {
	mem := memWithDir(t, 1)
	file := &directFile{File: alignedOnly{create(t, mem, "/d/a", ""), t}}
	var want []byte
	for _, n := range []int{1, 7, BlockBytes - 8, BlockBytes, 3, BlockBytes, maxDirect - 3, 5, 2*maxDirect + 1, 9} {
		later := int64(len(want)+n+BlockBytes) &^ (BlockBytes - 1)
		_, err := file.WriteAt(Aligned(2 * BlockBytes)[n%2:][:BlockBytes], later)
		must(t, err)
		data := noise(n)
		if written, err := file.WriteAt(data, int64(len(want))); written != n || err != nil {
			t.Fatalf("wrote %d of %d bytes: %v", written, n, err)
		}
		want = append(want, data...)
		if got := bytes.TrimRight([]byte(content(t, mem, "/d/a")), "\x00"); !bytes.Equal(got, want) {
			t.Fatalf("after a write of %d bytes, the file has other data: %d bytes, want %d", n, len(got), len(want))
		}
	}
	for _, off := range []int64{0, file.end - 1, file.end + 1} {
		if _, err := file.WriteAt([]byte{1}, off); err == nil {
			t.Errorf("a write at %d was accepted, although the data ends at %d", off, file.end)
		}
	}
}

func TestAShortDirectWriteTakesOneWrite(t *testing.T) {
	fsys := NewFaulty(memWithDir(t, 1), Fault{})
	plain := create(t, fsys, "/d/a", "")
	must(t, plain.Truncate(4<<20))
	end := BlockBytes - 1
	file, _ := newDirect(plain, int64(end))
	for _, n := range []int{BlockBytes, 2 * BlockBytes, 3 * BlockBytes, 7 * BlockBytes, 8 * BlockBytes, 127 * BlockBytes, BlockBytes - 1} {
		before := fsys.Count(OpWrite)
		_, err := file.WriteAt(noise(n), int64(end))
		must(t, err)
		if end += n; fsys.Count(OpWrite) != before+1 || file == plain {
			t.Errorf("%d bytes took %d writes; direct: %t", n, fsys.Count(OpWrite)-before, file != plain)
		}
	}
}
