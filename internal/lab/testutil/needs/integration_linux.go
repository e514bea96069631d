//go:build integration

package needs

import (
	"errors"
	"fmt"
	"testing"

	"golang.org/x/sys/unix"
)

// Disk returns the directory of an in-memory disk of the given
// size, like "192k". It skips the test if it may not mount one.
func Disk(t testing.TB, size string) string {
	t.Helper()
	dir := t.TempDir()
	switch err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); {
	case errors.Is(err, unix.EPERM), errors.Is(err, unix.EACCES):
		SkipIf(t, fmt.Errorf("it needs the right to mount a small disk, which root has: %w", err))
	case err != nil:
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// ResizeDisk changes the size of a disk that Disk returned.
func ResizeDisk(t testing.TB, dir, size string) {
	t.Helper()
	if err := unix.Mount("tmpfs", dir, "tmpfs", unix.MS_REMOUNT, "size="+size); err != nil {
		t.Fatal(err)
	}
}

// NewNetwork moves the calling thread, which must be locked to its goroutine, into a new network
// namespace, and returns the ID of the thread.
func NewNetwork() (thread int, err error) { return unix.Gettid(), unix.Unshare(unix.CLONE_NEWNET) }
