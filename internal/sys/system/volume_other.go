//go:build darwin || freebsd

package system

import "golang.org/x/sys/unix"

// StatVolume describes the file system of a directory.
func StatVolume(dir string) (Volume, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return Volume{}, err
	}
	block := int64(st.Bsize)
	return Volume{
		Size: int64(st.Blocks) * block, Free: int64(st.Bavail) * block,
		InMemory: unix.ByteSliceToString(st.Fstypename[:]) == "tmpfs",
	}, nil
}
