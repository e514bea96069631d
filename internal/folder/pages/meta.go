package pages

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"math/bits"
)

// PageBytes is the page size of all databases made by package kv.
const PageBytes = 4096

// MetaBytes is the size of the meta data that follows the header of a meta page.
const MetaBytes = 64

const (
	magic   = 0xED0CDAED
	version = 2
)

// Meta is the content of a meta page, which refers to all data of a transaction. Its encoding:
//
//	0   4  magic 0xED0CDAED      24  8  root bucket's sequence
//	4   4  version 2             32  8  page of the free list
//	8   4  page size             40  8  number of pages
//	12  4  flags                 48  8  transaction
//	16  8  root page             56  8  FNV-1a of the 56 bytes before
type Meta struct {
	Root        uint64
	Sequence    uint64
	Freelist    uint64
	Pages       uint64 // in use or free; pages after them were never written
	Transaction uint64
}

// ErrByteOrder is returned for a meta page whose integers are in the other byte order.
var ErrByteOrder = errors.New("it was written on a machine with the other byte order")

// DecodeMeta checks and decodes the MetaBytes of a meta page.
func DecodeMeta(p []byte) (Meta, error) {
	if len(p) < MetaBytes {
		return Meta{}, errors.New("the file ends in it")
	}
	u32, u64 := binary.NativeEndian.Uint32, binary.NativeEndian.Uint64
	switch {
	case u32(p) == bits.ReverseBytes32(magic):
		return Meta{}, ErrByteOrder
	case u32(p) != magic:
		return Meta{}, fmt.Errorf("it begins with %#x, which is not bbolt's %#x", u32(p), uint32(magic))
	case u64(p[56:]) != metaSum(p):
		return Meta{}, errors.New("its checksum is wrong")
	case u32(p[4:]) != version:
		return Meta{}, fmt.Errorf("version %d of bbolt's format, this program knows %d", u32(p[4:]), version)
	case u32(p[8:]) != PageBytes:
		return Meta{}, fmt.Errorf("%w: pages of %d bytes, this program knows %d", ErrPageSize, u32(p[8:]), PageBytes)
	}
	return Meta{Root: u64(p[16:]), Sequence: u64(p[24:]), Freelist: u64(p[32:]), Pages: u64(p[40:]), Transaction: u64(p[48:])}, nil
}

// ErrPageSize is returned for a meta page that bbolt would accept, but that is for another size of pages.
var ErrPageSize = errors.New("wrong page size")

func metaSum(p []byte) uint64 {
	sum := fnv.New64a()
	sum.Write(p[:56])
	return sum.Sum64()
}

// Problem is a fault in the file.
type Problem struct {
	Offset int64 // bytes from the start of the file
	Detail string
	cause  error
}

func (p Problem) Error() string { return fmt.Sprintf("at offset %d: %s", p.Offset, p.Detail) }

func (p Problem) Unwrap() error { return p.cause }

// File is a database file.
type File struct {
	name string
	r    io.ReaderAt
	size int64
}

// New returns a File that reads size bytes from r. name is used in errors.
func New(name string, r io.ReaderAt, size int64) *File { return &File{name: name, r: r, size: size} }

// Size returns the size passed to New.
func (f *File) Size() int64 { return f.size }

// MetaPage reads meta page 0 or 1. If only its header is wrong, which bbolt does not check, it
// returns the Meta and an error.
func (f *File) MetaPage(number int) (Meta, error) {
	page := make([]byte, headerBytes+MetaBytes)
	n, err := f.r.ReadAt(page, int64(number)*PageBytes)
	if err != nil && err != io.EOF {
		return Meta{}, Problem{int64(number) * PageBytes, fmt.Sprintf("meta page %d cannot be read: %v", number, err), err}
	}
	m, err := DecodeMeta(page[min(n, headerBytes):n])
	if err == nil {
		h := decodeHeader(page)
		if h.id != uint64(number) || h.flags != flagMeta || h.count != 0 || h.overflow != 0 {
			err = fmt.Errorf("its header is that of page %d with flags %#x", h.id, h.flags)
		} else if m.Transaction%2 != uint64(number) {
			err = fmt.Errorf("transaction %d belongs in the other one", m.Transaction)
		}
	}
	if err != nil {
		return m, Problem{int64(number) * PageBytes, fmt.Sprintf("meta page %d: %v", number, err), err}
	}
	return m, nil
}

// Newest returns the valid meta page of the latest transaction, which bbolt uses when it opens
// the file, and the problems of both pages. It returns an error if neither page is valid.
func (f *File) Newest() (Meta, []Problem, error) {
	var best Meta
	var problems []Problem
	for number := range 2 {
		m, err := f.MetaPage(number)
		if p := (Problem{}); errors.As(err, &p) {
			problems = append(problems, p)
		}
		if m != (Meta{}) && (best == Meta{} || m.Transaction > best.Transaction) {
			best = m
		}
	}
	if best == (Meta{}) {
		return Meta{}, problems, fmt.Errorf("%s: neither of the two meta pages is whole: %w", f.name, problems[0])
	}
	return best, problems, nil
}
