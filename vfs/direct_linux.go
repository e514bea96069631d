//go:build !nolinux

package vfs

import "golang.org/x/sys/unix"

// Direct implements [DirectWriter]. It uses O_DIRECT only where the kernel reports the alignment that this needs, as Linux
// does from version 6.1 on for ext4 and XFS. Whole blocks help elsewhere, too: the kernel need not read them, which may fail.
func (f *osFile) Direct(end int64) File {
	d, ok := newDirect(f, end)
	var st unix.Statx_t
	err := unix.Statx(f.fd, "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &st)
	if ok && err == nil && st.Mask&unix.STATX_DIOALIGN != 0 && st.Dio_offset_align != 0 && max(st.Dio_mem_align, st.Dio_offset_align) <= BlockBytes {
		_, _ = unix.FcntlInt(uintptr(f.fd), unix.F_SETFL, unix.O_DIRECT) // otherwise the blocks go through the cache
	}
	return d
}
