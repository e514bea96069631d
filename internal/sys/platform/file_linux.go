//go:build !nolinux

package platform

import (
	"errors"
	"io/fs"

	"golang.org/x/sys/unix"
)

// Sync calls fdatasync(2), which writes a changed size but not the times, and
// so saves a write of the inode.
func (f *osFile) Sync() error {
	err := retryInterrupted(func() error { return unix.Fdatasync(f.fd) })
	if err != nil {
		return &fs.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
	}
	return nil
}

// Allocate calls fallocate(2).
func (f *osFile) Allocate(size int64) error {
	err := retryInterrupted(func() error { return unix.Fallocate(f.fd, 0, 0, size) })
	if err != nil {
		return &fs.PathError{Op: "fallocate", Path: f.Name(), Err: err}
	}
	return nil
}

// BypassCache uses O_DIRECT only where the kernel reports the alignment that
// this needs, as Linux does from version 6.1 on for ext4 and XFS.
func (f *osFile) BypassCache(alignment uint32) {
	var st unix.Statx_t
	err := unix.Statx(f.fd, "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &st)
	if err == nil && st.Mask&unix.STATX_DIOALIGN != 0 && st.Dio_offset_align != 0 && max(st.Dio_mem_align, st.Dio_offset_align) <= alignment {
		_, _ = unix.FcntlInt(uintptr(f.fd), unix.F_SETFL, unix.O_DIRECT) // otherwise the blocks go through the cache
	}
}

// retryInterrupted repeats a call that a signal interrupted. This does not retry a failed sync:
// EINTR means that the call did not complete.
func retryInterrupted(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
