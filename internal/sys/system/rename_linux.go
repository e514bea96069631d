//go:build !nolinux

package system

import (
	"errors"

	"golang.org/x/sys/unix"
)

// IsMountPoint reports whether a file or folder is mounted at a path. Before Linux 5.8, it finds only a folder of another file system.
func IsMountPoint(path string) bool {
	if set, known := attributes(path); known&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		return set&unix.STATX_ATTR_MOUNT_ROOT != 0
	}
	return beginsVolume(path)
}

// IsImmutable reports whether an attribute of chattr(1) forbids renaming a file, or the entries of a folder.
func IsImmutable(path string) bool {
	set, _ := attributes(path)
	return set&(unix.STATX_ATTR_IMMUTABLE|unix.STATX_ATTR_APPEND) != 0
}

// IsUnwritableFolder reports whether a path is a folder to which this process has no permission to write.
func IsUnwritableFolder(path string) bool {
	// With the slash, a file gives ENOTDIR.
	return errors.Is(unix.Faccessat(unix.AT_FDCWD, path+"/", unix.W_OK, unix.AT_EACCESS), unix.EACCES)
}

// attributes returns the attributes of statx(2) that a file has, and those that the system reports. After an error, it reports none.
func attributes(path string) (set, known uint64) {
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, 0, 0, &st) != nil {
		return 0, 0
	}
	return st.Attributes, st.Attributes_mask
}
