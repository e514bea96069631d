package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// Evict implements Evicter: it drops the file from the page cache.
func (OS) Evict(path string) {
	if f, err := os.Open(path); err == nil {
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
		_ = f.Close()
	}
}
