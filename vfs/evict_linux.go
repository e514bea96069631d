package vfs

import (
	"os"

	"paxos/internal/sys/system"
)

// Evict implements Evicter: it drops the file from the page cache.
func (OS) Evict(path string) {
	if f, err := os.Open(path); err == nil {
		system.DropCached(f.Fd(), system.WholeFile)
		_ = f.Close()
	}
}
