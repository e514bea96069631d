//go:build !nolinux

package vfs

import (
	"fmt"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// directBytes is the maximum length of one direct write. Longer data takes several.
const directBytes = 512 << 10

// directBuffers holds aligned memory. Files share it, because few of them write at the same time.
var directBuffers = sync.Pool{New: func() any {
	b := make([]byte, directBytes+BlockBytes)
	skip := -uintptr(unsafe.Pointer(&b[0])) % BlockBytes
	return (*[directBytes]byte)(b[skip:])
}}

// Direct implements [Director] with O_DIRECT. It does so only where the kernel reports the
// alignment that this needs, as Linux does from version 6.1 on for ext4 and XFS.
func (f *osFile) Direct(end int64) File {
	var st unix.Statx_t
	err := unix.Statx(f.fd, "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN|unix.STATX_SIZE, &st)
	if err != nil || st.Mask&unix.STATX_DIOALIGN == 0 || st.Dio_offset_align == 0 ||
		max(st.Dio_mem_align, st.Dio_offset_align) > BlockBytes || st.Size%BlockBytes != 0 {
		return f
	}
	d := &directFile{File: f, end: end}
	if _, err := f.ReadAt(d.partial[:end%BlockBytes], end-end%BlockBytes); err != nil {
		return f
	}
	if _, err := unix.FcntlInt(uintptr(f.fd), unix.F_SETFL, unix.O_DIRECT); err != nil {
		return f
	}
	return d
}

// directFile is a file that is written in whole blocks.
type directFile struct {
	File
	end     int64            // of the data; see Director.Direct
	partial [BlockBytes]byte // the data of the block that end is in
}

// WriteAt writes the data of an incomplete block again together with p, as the page cache would.
func (f *directFile) WriteAt(p []byte, off int64) (n int, err error) {
	appends := off == f.end
	if !appends && (off < f.end || off%BlockBytes != 0) {
		return 0, fmt.Errorf("vfs: direct write at %d: want %d, or the start of a later block", off, f.end)
	}
	buf := directBuffers.Get().(*[directBytes]byte)
	defer directBuffers.Put(buf)
	for n < len(p) {
		kept := copy(buf[:], f.partial[:off%BlockBytes])
		added := copy(buf[kept:], p[n:])
		used := kept + added
		padded := (used + BlockBytes - 1) &^ (BlockBytes - 1)
		clear(buf[used:padded])
		if _, err := f.File.WriteAt(buf[:padded], off-int64(kept)); err != nil {
			return n, err
		}
		off, n = off+int64(added), n+added
		if appends {
			f.end = off
			copy(f.partial[:], buf[used-used%BlockBytes:used])
		}
	}
	return n, nil
}
