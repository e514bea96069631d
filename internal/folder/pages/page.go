package pages

import (
	"encoding/binary"
	"fmt"
	"io"
)

// A page starts with its header:
//
//	0   8  number of the page     10  2  number of elements
//	8   2  flags: its kind        12  4  number of overflow pages
//
// A table of elements follows, 16 bytes each, and then their keys and values in the same order,
// without gaps. An element of a branch page:
//
//	0   4  offset of the key, from the start of the element
//	4   4  length of the key
//	8   8  page with the keys from this one on
//
// An element of a leaf page:
//
//	0   4  flags: 1 for a bucket  8   4  length of the key
//	4   4  offset of the key      12  4  length of the value, which follows the key
const (
	headerBytes  = 16
	elementBytes = 16

	flagBranch   = 0x01
	flagLeaf     = 0x02
	flagMeta     = 0x04
	flagFreelist = 0x10

	flagBucket = 0x01 // of an element

	// MaxKeyBytes is the maximum length of a key in bbolt.
	MaxKeyBytes = 32768
)

type header struct {
	id       uint64
	flags    uint16
	count    int
	overflow uint64
}

func decodeHeader(b []byte) header {
	native := binary.NativeEndian
	return header{native.Uint64(b), native.Uint16(b[8:]), int(native.Uint16(b[10:])), uint64(native.Uint32(b[12:]))}
}

// source reads a page from the file. The only page of a small bucket is stored
// in the bucket's value.
type source struct {
	r  io.ReaderAt
	at int64 // file offset of the page
}

func (s source) read(b []byte, off int64) error {
	n, err := s.r.ReadAt(b, s.at+off)
	if n == len(b) {
		return nil
	}
	if err == nil || err == io.EOF {
		return fmt.Errorf("the file ends at %d", s.at+off+int64(n))
	}
	return err
}

// windowBytes is how much of a page is read at once. Most pages are shorter.
const windowBytes = 16 << 10

// page is a page with a valid header, and a buffer with its first bytes.
type page struct {
	header
	source
	size          int64 // including overflow pages
	window        []byte
	table         []byte
	last          []byte // key of the previous element
	nextKeyOffset int64  // expected offset of the next element's key
}

// load reads the page at s, which has size bytes.
func (p *page) load(s source, h header, size int64) error {
	n := min(size, windowBytes)
	if int64(cap(p.window)) < n {
		p.window = make([]byte, windowBytes)
	}
	p.source, p.header, p.size, p.window = s, h, size, p.window[:n]
	p.nextKeyOffset = headerBytes + elementBytes*int64(h.count)
	if err := s.read(p.window, 0); err != nil {
		return err
	}
	if p.nextKeyOffset > size {
		return fmt.Errorf("%d elements in %d bytes", h.count, size)
	}
	table, err := p.bytes(headerBytes, elementBytes*int64(h.count))
	p.table = table
	return err
}

// bytes returns n bytes of the page.
func (p *page) bytes(off, n int64) ([]byte, error) {
	if off+n <= int64(len(p.window)) {
		return p.window[off : off+n : off+n], nil
	}
	buf := make([]byte, n)
	return buf, p.read(buf, off)
}

// Element is a key with its value or bucket.
type Element struct {
	Key    []byte // valid only during the call
	Entry  int64  // file offset of its entry in the page's table
	At     int64  // file offset of the key; the value follows it
	Bytes  int64  // of the value
	Bucket bool   // the value is a bucket; see Tree

	page  *page
	off   int64  // offset of the value in the page
	child uint64 // in a branch page
}

// ValueAt returns the file offset of the value.
func (e *Element) ValueAt() int64 { return e.page.at + e.off }

// Value reads the value into buf, or into a new slice if buf is too short.
func (e *Element) Value(buf []byte) ([]byte, error) {
	if int64(cap(buf)) < e.Bytes {
		buf = make([]byte, e.Bytes)
	}
	buf = buf[:e.Bytes]
	if end := e.off + e.Bytes; end <= int64(len(e.page.window)) {
		copy(buf, e.page.window[e.off:end])
		return buf, nil
	}
	if err := e.page.read(buf, e.off); err != nil {
		return nil, fmt.Errorf("read %d bytes at %d: %w", e.Bytes, e.ValueAt(), err)
	}
	return buf, nil
}

// element reads element i. If wrong is not empty, the element has a fault but may be usable.
func (p *page) element(i int) (e Element, wrong string, err error) {
	entry := p.table[elementBytes*i:]
	native := binary.NativeEndian
	at := headerBytes + elementBytes*int64(i)
	e.page, e.Entry = p, p.at+at
	var pos, keyBytes int64
	if p.flags == flagBranch {
		pos, keyBytes, e.child = int64(native.Uint32(entry)), int64(native.Uint32(entry[4:])), native.Uint64(entry[8:])
	} else {
		pos, keyBytes, e.Bytes = int64(native.Uint32(entry[4:])), int64(native.Uint32(entry[8:])), int64(native.Uint32(entry[12:]))
		e.Bucket = native.Uint32(entry)&flagBucket != 0
		if flags := native.Uint32(entry); flags&^flagBucket != 0 {
			wrong = fmt.Sprintf("element %d has the unknown flags %#x", i, flags)
		}
	}
	begin := at + pos
	end := begin + keyBytes + e.Bytes
	switch {
	case keyBytes == 0 || keyBytes > MaxKeyBytes:
		return e, wrong, fmt.Errorf("element %d has a key of %d bytes", i, keyBytes)
	case begin < headerBytes+elementBytes*int64(p.count) || end > p.size:
		return e, wrong, fmt.Errorf("element %d lies at %d to %d in a page of %d bytes", i, begin, end, p.size)
	case begin != p.nextKeyOffset:
		wrong = fmt.Sprintf("element %d lies at %d of its page, the one before it ends at %d", i, begin, p.nextKeyOffset)
	}
	p.nextKeyOffset = end
	e.off, e.At = begin+keyBytes, p.at+begin
	e.Key, err = p.bytes(begin, keyBytes)
	return e, wrong, err
}
