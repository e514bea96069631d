//go:build !nolinux

package vfs

import (
	"errors"

	"golang.org/x/sys/unix"
)

// DataEnd implements [HoleFinder] with lseek(2). Unlike FIEMAP, that also
// sees data that is only in the page cache, as after a failed writeback.
func (f *osFile) DataEnd() (int64, error) {
	fd := int(f.Fd())
	var volume unix.Statfs_t
	if err := unix.Fstatfs(fd, &volume); err != nil {
		return 0, err
	}
	// Other file systems, such as ZFS, have reported holes in place of recent data.
	if volume.Type != unix.EXT4_SUPER_MAGIC && volume.Type != unix.XFS_SUPER_MAGIC {
		return 0, errors.ErrUnsupported
	}
	for end := int64(0); ; {
		data, err := unix.Seek(fd, end, unix.SEEK_DATA)
		if err == unix.ENXIO { // no data follows
			return end, nil
		}
		if err == nil {
			end, err = unix.Seek(fd, data, unix.SEEK_HOLE)
		}
		if err != nil {
			return 0, err
		}
	}
}
