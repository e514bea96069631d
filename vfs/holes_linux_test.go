//go:build !nolinux

package vfs

import (
	"errors"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestDataEndFollowsTheLastDataAfterAnyHoles(t *testing.T) {
	const size = 16 << 20
	path := filepath.Join(t.TempDir(), "file")
	f, err := OS{}.Create(path)
	must(t, err)
	defer f.Close()
	var volume unix.Statfs_t
	must(t, unix.Statfs(path, &volume))
	if volume.Type != unix.EXT4_SUPER_MAGIC && volume.Type != unix.XFS_SUPER_MAGIC {
		if end, err := f.(HoleFinder).DataEnd(); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("a file system of type %#x is trusted: %d, %v", volume.Type, end, err)
		}
		return
	}
	must(t, f.(Allocator).Allocate(size))
	for _, off := range []int64{0, 4<<20 + 1, 9 << 20, size - 1} {
		check := func(state string) {
			if end, err := f.(HoleFinder).DataEnd(); err != nil || end <= off || end > min(off+2<<20, size) {
				t.Errorf("a byte at %d, %s: the data ends at %d, %v", off, state, end, err)
			}
		}
		_, err := f.WriteAt([]byte{1}, off)
		must(t, err)
		check("only in the cache")
		must(t, f.Sync())
		OS{}.Evict(path)
		check("only on the disk")
	}
}

func TestDataEndDoesNotTrustAnotherFileSystem(t *testing.T) {
	f, err := OS{}.OpenRead("/proc/version")
	must(t, err)
	defer f.Close()
	if end, err := f.(HoleFinder).DataEnd(); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("got %d, %v, want errors.ErrUnsupported", end, err)
	}
}
