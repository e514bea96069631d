//go:build !nolinux

package vfs

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

// The reader's read-ahead caches blocks that are about to be written, or are being written.
func TestACachedReaderSeesEverythingThatWasWrittenDirectly(t *testing.T) {
	path, want := filepath.Join(t.TempDir(), "a"), noise(4<<20)
	plain := create(t, OS{}, path, string(want[:100]))
	must(t, plain.(Allocator).Allocate(int64(len(want))))
	file := plain.(DirectWriter).Direct(100)
	var st unix.Statx_t
	_ = unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_DIOALIGN, &st) // an error means no support
	flags, err := unix.FcntlInt(plain.(*osFile).Fd(), unix.F_GETFL, 0)
	must(t, err)
	if direct, supported := flags&unix.O_DIRECT != 0, st.Dio_offset_align != 0; direct != supported {
		t.Errorf("O_DIRECT is set: %t, but the file system supports it: %t", direct, supported)
	}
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
