package vfs

import (
	"math/bits"

	"paxos/internal/base/scratch"
)

// WriteParts is f.WriteAt for the concatenation of parts. It copies the data at most once,
// even for a file from [DirectWriter.Direct], which needs a copy of its own.
func WriteParts(f File, parts [][]byte, off int64) (err error) {
	if d, ok := f.(*directFile); ok {
		_, err = d.writeParts(parts, off)
		return err
	}
	if len(parts) == 1 {
		_, err = f.WriteAt(parts[0], off)
		return err
	}
	source := partReader{parts: parts}
	held := getBuffer(source.len())
	defer buffers.Put(held)
	_, err = f.WriteAt((*held)[:source.read(*held)], off)
	return err
}

// partReader reads consecutive parts without modifying the slice that holds them.
type partReader struct {
	current []byte // the unread rest of a part
	parts   [][]byte
}

// len returns the number of unread bytes.
func (r *partReader) len() int {
	n := len(r.current)
	for _, part := range r.parts {
		n += len(part)
	}
	return n
}

// read fills b as far as there is data, and returns the number of bytes.
func (r *partReader) read(b []byte) (n int) {
	for {
		copied := copy(b[n:], r.current)
		r.current, n = r.current[copied:], n+copied
		if n == len(b) || len(r.parts) == 0 {
			return n
		}
		r.current, r.parts = r.parts[0], r.parts[1:]
	}
}

// buffers holds aligned buffers. They grow with the data, because the
// files of many groups may wait for the disk at once, each with a few bytes.
var buffers scratch.Pool[[]byte]

// getBuffer returns one of buffers with at least n bytes, in whole blocks.
func getBuffer(n int) *[]byte {
	held := buffers.Get()
	if len(*held) < n {
		*held = Aligned(1 << bits.Len(uint(max(n, BlockBytes)-1)))
	}
	return held
}
