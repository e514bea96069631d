//go:build !linux || nolinux

package datadir

import (
	"os"
	"path/filepath"
)

// shortPath returns a short path of a directory, which is valid until done is called: a symbolic
// link in a temporary directory.
func shortPath(dir string) (path string, done func(), err error) {
	target, err := filepath.Abs(dir)
	if err != nil {
		return "", nil, err
	}
	temporary, err := os.MkdirTemp("", "paxos")
	if err != nil {
		return "", nil, err
	}
	done = func() { _ = os.RemoveAll(temporary) }
	path = filepath.Join(temporary, "s")
	if err := os.Symlink(target, path); err != nil {
		done()
		return "", nil, err
	}
	return path, done, nil
}
