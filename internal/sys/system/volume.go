package system

import (
	"os"
	"path/filepath"
)

// Volume describes a file system.
type Volume struct {
	Size     int64 // bytes
	Free     int64 // bytes that an unprivileged process can still write
	InMemory bool  // on a tmpfs, where a sync costs nothing
	Overlay  bool  // on an overlay file system, where a rename copies a file of a lower layer
}

// beginsVolume reports whether a path is a folder on another file system than its parent.
// Files do not count, because an overlay reports the device of their layer for them.
func beginsVolume(path string) bool {
	folder, folderErr := os.Stat(path)
	parent, parentErr := os.Stat(filepath.Dir(path))
	return folderErr == nil && parentErr == nil && folder.IsDir() && !SameVolume(folder, parent)
}
