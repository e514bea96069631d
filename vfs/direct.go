package vfs

import (
	"fmt"
	"unsafe"
)

// directFile is a file that is written in whole blocks, from aligned memory; see [DirectWriter].
type directFile struct {
	File
	end     int64            // of the appended data
	partial [BlockBytes]byte // the data of the block that end is in
}

// newDirect returns f as a directFile that appends at end. It returns f itself
// and false if the file does not consist of whole blocks, or cannot be read.
func newDirect(f File, end int64) (File, bool) {
	if size, err := f.Size(); err != nil || size%BlockBytes != 0 {
		return f, false
	}
	d := &directFile{File: f, end: end}
	if _, err := f.ReadAt(d.partial[:end%BlockBytes], end-end%BlockBytes); err != nil {
		return f, false
	}
	return d, true
}

// WriteAt writes the data of an incomplete block again together with p, as the page cache would.
func (f *directFile) WriteAt(p []byte, off int64) (n int, err error) {
	if off > f.end && off%BlockBytes == 0 && len(p)%BlockBytes == 0 && misalignment(p) == 0 {
		return f.File.WriteAt(p, off)
	}
	return f.writeParts([][]byte{p}, off)
}

// writeParts is WriteAt for the concatenation of parts.
func (f *directFile) writeParts(parts [][]byte, off int64) (n int, err error) {
	appends := off == f.end
	if !appends && (off < f.end || off%BlockBytes != 0) {
		return 0, fmt.Errorf("vfs: direct write at %d: want %d, or the start of a later block", off, f.end)
	}
	source := partReader{parts: parts}
	size := source.len()
	held := getBuffer(min(size+BlockBytes, maxDirect))
	defer buffers.Put(held)
	for buf := (*held)[:min(len(*held), maxDirect)]; n < size; {
		kept := copy(buf, f.partial[:off%BlockBytes])
		added := source.read(buf[kept:])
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

// maxDirect is the maximum length of one direct write. Longer data takes several.
const maxDirect = 512 << 10

// Aligned returns n zero bytes at an address that is a multiple of BlockBytes.
func Aligned(n int) []byte {
	b := make([]byte, n+BlockBytes)
	return b[BlockBytes-misalignment(b):][:n:n]
}

// misalignment returns the address of b modulo BlockBytes.
func misalignment(b []byte) uintptr {
	return uintptr(unsafe.Pointer(unsafe.SliceData(b))) % BlockBytes
}
