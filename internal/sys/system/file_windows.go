package system

import (
	"errors"
	"io/fs"
	"syscall"
)

// DiskBytes returns the size of a file.
func DiskBytes(info fs.FileInfo) int64 { return info.Size() }

// Owner returns false: users have no numbers on Windows.
func Owner(fs.FileInfo) (uint32, bool) { return 0, false }

// IsClosedPipe reports whether err means that the reader of a pipe has closed it.
func IsClosedPipe(err error) bool {
	const noData syscall.Errno = 232 // ERROR_NO_DATA: the pipe is being closed
	return errors.Is(err, syscall.ERROR_BROKEN_PIPE) || errors.Is(err, noData) || errors.Is(err, syscall.EPIPE)
}

// Inode returns 0: the number of a file is unknown on Windows.
func Inode(fs.FileInfo) uint64 { return 0 }

// Deleted returns false: an open file keeps its name on Windows.
func Deleted(fs.FileInfo) bool { return false }

// SameVolume returns true: no store runs on Windows.
func SameVolume(_, _ fs.FileInfo) bool { return true }
