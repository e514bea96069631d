package system

import (
	"os"
	"path/filepath"
	"sync/atomic"
)

var keepsDirectory atomic.Bool

// KeepRelativePaths declares that the process never changes its working directory, so Anchor need not change paths.
// Messages then show a path as the user has typed it, and it stays valid if a folder above the process is renamed.
func KeepRelativePaths() { keepsDirectory.Store(true) }

// Anchor returns a path for the same file that stays valid if the working directory changes.
func Anchor(path string) string {
	if keepsDirectory.Load() {
		return path
	}
	return Absolute(path)
}

// Absolute is like filepath.Abs, but is right for "../x" if the working directory was entered through a symbolic link.
// It returns path itself if that is empty, or if the process may not reach its working directory from the root.
func Absolute(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	dir, err := os.Getwd()
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return path
	}
	return filepath.Join(dir, path)
}
