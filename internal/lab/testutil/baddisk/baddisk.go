package baddisk

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/lab/testutil/needs"
	"paxos/vfs"
)

// FS is a file system on which some reads fail.
type FS struct {
	vfs.FS
	// Fails reports whether a read of the bytes [from, to) fails. If it is nil, none does.
	Fails func(path string, from, to int64) bool
}

// Files returns an FS.Fails for all reads of the files whose paths contain a text.
func Files(text string) func(string, int64, int64) bool {
	return func(path string, _, _ int64) bool { return strings.Contains(path, text) }
}

// Open implements vfs.FS.
func (d *FS) Open(path string) (vfs.File, error) { return d.wrap(path, d.FS.Open) }

// OpenRead implements vfs.FS.
func (d *FS) OpenRead(path string) (vfs.File, error) { return d.wrap(path, d.FS.OpenRead) }

func (d *FS) wrap(path string, open func(string) (vfs.File, error)) (vfs.File, error) {
	under, err := open(path)
	if err != nil {
		return nil, err
	}
	return file{File: under, disk: d, path: path}, nil
}

type file struct {
	vfs.File
	disk *FS
	path string
}

func (f file) ReadAt(p []byte, off int64) (int, error) {
	if f.disk.Fails != nil && f.disk.Fails(f.path, off, off+int64(len(p))) {
		return 0, &fs.PathError{Op: "read", Path: f.path, Err: syscall.EIO}
	}
	return f.File.ReadAt(p, off)
}

// Hide makes the first block of the real files that match a pattern unreadable, until restore is called.
func Hide(t testing.TB, pattern string) (restore func()) {
	t.Helper()
	needs.Linux(t, "it reads /proc/self/mem")
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	paths, err := filepath.Glob(pattern)
	must(err)
	hidden := map[string]string{}
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
			hidden[path] = filepath.Join(t.TempDir(), "hidden")
			must(os.Rename(path, hidden[path]))
			must(os.Symlink("/proc/self/mem", path)) // no process has memory at address 0
		}
	}
	if len(hidden) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	return func() {
		for path, aside := range hidden {
			must(os.Rename(aside, path))
		}
	}
}
