//go:build !nolinux

package vfs

import "golang.org/x/sys/unix"

// Direct implements [DirectWriter] with O_DIRECT. It does so only where the kernel reports the
// alignment that this needs, as Linux does from version 6.1 on for ext4 and XFS.
func (f *osFile) Direct(end int64) File {
	var st unix.Statx_t
	err := unix.Statx(f.fd, "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &st)
	if err != nil || st.Mask&unix.STATX_DIOALIGN == 0 || st.Dio_offset_align == 0 || max(st.Dio_mem_align, st.Dio_offset_align) > BlockBytes {
		return f
	}
	d, ok := newDirect(f, end)
	if !ok {
		return f
	}
	if _, err := unix.FcntlInt(uintptr(f.fd), unix.F_SETFL, unix.O_DIRECT); err != nil {
		return f
	}
	return d
}
