package vfs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"paxos/internal/sys/system"
)

// Lock implements [FS] with flock(2). The kernel releases the lock when the process ends for any reason.
//
// A file with the name "lock" stands for its folder, so the folder is locked too.
// Otherwise a second process could take the lock after the file was deleted.
func (OS) Lock(path string) (io.Closer, error) {
	var held locks
	var err error
	if filepath.Base(path) == "lock" {
		err = held.add(os.Open(filepath.Dir(path)))
	}
	if err == nil {
		err = held.add(openLockFile(path))
	}
	if err != nil {
		_ = held.Close() // nothing was written
		return nil, err
	}
	return &held, nil
}

func openLockFile(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, system.FileMode)
	if err != nil {
		return os.OpenFile(path, os.O_RDWR|os.O_CREATE, system.FileMode)
	}
	system.InheritOwner(f)
	return f, nil
}

// locks are open files and folders whose locks this process holds.
type locks []*os.File

// add takes the result of opening a file, and locks the file.
func (l *locks) add(f *os.File, err error) error {
	if err != nil {
		return err
	}
	if err = system.Lock(f); err == nil {
		*l = append(*l, f)
		return nil
	}
	_ = f.Close() // nothing was written
	if errors.Is(err, syscall.EWOULDBLOCK) {
		err = ErrLocked
	}
	return fmt.Errorf("vfs: lock %s: %w", f.Name(), err)
}

// Close releases each lock before it closes the file. Closing alone is not enough while
// another goroutine starts a process, which shares the lock until its exec.
func (l *locks) Close() (err error) {
	for _, f := range *l {
		_ = system.Unlock(f) // closing releases it too, at worst a moment later
		err = errors.Join(err, f.Close())
	}
	return err
}
