//go:build !nolinux

package vfs

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"testing"
	"unsafe"
)

// alignedOnly fails a test on a write that O_DIRECT would refuse.
type alignedOnly struct {
	File
	t *testing.T
}

func (f alignedOnly) WriteAt(p []byte, off int64) (int, error) {
	if off%BlockBytes != 0 || len(p)%BlockBytes != 0 || uintptr(unsafe.Pointer(&p[0]))%BlockBytes != 0 {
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
	for _, n := range []int{1, 7, BlockBytes - 8, BlockBytes, 3, BlockBytes, directBytes - 3, 5, 2*directBytes + 1, 9} {
		later := int64(len(want)+n+BlockBytes) &^ (BlockBytes - 1)
		_, err := file.WriteAt(make([]byte, BlockBytes), later)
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

// The reader's read-ahead caches blocks that are about to be written, or are being written.
func TestACachedReaderSeesEverythingThatWasWrittenDirectly(t *testing.T) {
	path, want := filepath.Join(t.TempDir(), "a"), noise(4<<20)
	plain := create(t, OS{}, path, string(want[:100]))
	must(t, plain.(Allocator).Allocate(int64(len(want))))
	file := plain.(Director).Direct(100)
	t.Logf("the file system supports direct writes: %t", file != plain)
	reader, err := OS{}.OpenRead(path)
	must(t, err)
	defer reader.Close()

	var written atomic.Int64
	failed := make(chan error, 1)
	go func() {
		var err error
		for end := 100; end < len(want) && err == nil; {
			var n int
			n, err = file.WriteAt(want[end:min(end+1+rand.IntN(3*BlockBytes), len(want))], int64(end))
			end += n
			written.Store(int64(end))
		}
		failed <- err
	}()
	got := make([]byte, len(want))
	for read := int64(0); read < int64(len(want)); {
		if len(failed) > 0 && written.Load() < int64(len(want)) {
			break
		}
		end := written.Load()
		if _, err := reader.ReadAt(got[read:end], read); err != nil {
			t.Error(err)
			break
		}
		read = end
	}
	must(t, <-failed)
	must(t, file.Sync())
	if !bytes.Equal(got, want) {
		t.Error("the reader saw other data")
	}
}
