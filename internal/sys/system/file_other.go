//go:build !windows

package system

import (
	"errors"
	"io/fs"
	"syscall"
)

// DiskBytes returns the disk space of a file. Holes do not count.
func DiskBytes(info fs.FileInfo) int64 { return int64(info.Sys().(*syscall.Stat_t).Blocks) * 512 }

// Owner returns the user ID of a file's owner, and whether it is known.
func Owner(info fs.FileInfo) (uint32, bool) {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return stat.Uid, true
}

// IsClosedPipe reports whether err means that the reader of a pipe has closed it.
func IsClosedPipe(err error) bool { return errors.Is(err, syscall.EPIPE) }

// Inode returns the number of a file in its file system, or 0 if it is unknown.
func Inode(info fs.FileInfo) uint64 { return info.Sys().(*syscall.Stat_t).Ino }

// Deleted reports whether an open file has no name left.
func Deleted(info fs.FileInfo) bool { return info.Sys().(*syscall.Stat_t).Nlink == 0 }

// SameVolume reports whether two files are on one file system. It returns true if that is unknown.
func SameVolume(a, b fs.FileInfo) bool {
	first, knowsFirst := a.Sys().(*syscall.Stat_t)
	second, knowsSecond := b.Sys().(*syscall.Stat_t)
	return !knowsFirst || !knowsSecond || first.Dev == second.Dev
}
