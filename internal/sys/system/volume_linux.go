package system

import "golang.org/x/sys/unix"

// StatVolume describes the file system of a directory.
func StatVolume(dir string) (Volume, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return Volume{}, err
	}
	block := blockBytes(st)
	return Volume{
		Size: int64(st.Blocks) * block, Free: int64(st.Bavail) * block,
		InMemory: st.Type == unix.TMPFS_MAGIC,
		Overlay:  st.Type == unix.OVERLAYFS_SUPER_MAGIC,
	}, nil
}

// blockBytes returns the unit of a file system's block counts, which is f_frsize. f_bsize
// is the preferred transfer size, which is many times larger on some network file systems.
func blockBytes(st unix.Statfs_t) int64 {
	if st.Frsize > 0 {
		return int64(st.Frsize)
	}
	return int64(st.Bsize) // kernels before 2.6 have no f_frsize
}
