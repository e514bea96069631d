package pages

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// bitmap is a set of pages. It begins as a map, so that the search for one key costs little in a large file.
type bitmap struct {
	words []uint64 // nil while the set is in few
	few   map[uint64]bool
	n     uint64
}

// fewShare is the part of the pages that a map holds: one in so many.
const fewShare = 4096

func newBitmap(n uint64) bitmap { return bitmap{few: map[uint64]bool{}, n: n} }

// set adds a page and reports whether it is new.
func (b *bitmap) set(id uint64) bool {
	if id >= b.n || b.has(id) {
		return false
	}
	if b.words == nil && uint64(len(b.few)) < b.n/fewShare {
		b.few[id] = true
		return true
	}
	b.useWords()
	b.words[id/64] |= 1 << (id % 64)
	return true
}

// useWords moves the set into words, unless it is there.
func (b *bitmap) useWords() {
	if b.words != nil {
		return
	}
	b.words = make([]uint64, b.n/64+1)
	for id := range b.few {
		b.words[id/64] |= 1 << (id % 64)
	}
}

func (b *bitmap) has(id uint64) bool {
	if b.words == nil {
		return b.few[id]
	}
	return id < b.n && b.words[id/64]&(1<<(id%64)) != 0
}

// Rest checks the pages that are not in a tree: exactly these must be in the free list. Call
// it after all trees were visited.
//
// The free list is a page whose elements are the numbers of the free pages, 8 bytes each, in
// ascending order. If its count is 0xFFFF, the actual count precedes them.
func (w *Walk) Rest() {
	if !w.freelist() || w.incomplete {
		return // a page that was not seen may still be in use
	}
	for id := uint64(2); id < w.seen.n; {
		begin := id
		for id < w.seen.n && !w.seen.has(id) {
			id++
		}
		switch id {
		case begin:
			id++
		case begin + 1:
			w.report(Problem{Offset: int64(begin) * PageBytes, Detail: "the page is neither used nor free"})
		default:
			w.report(Problem{Offset: int64(begin) * PageBytes, Detail: fmt.Sprintf("the page and those that follow it are neither used nor free, up to offset %d", id*PageBytes)})
		}
	}
}

// freelist reads the free list, adds its pages to seen, and reports whether it is readable.
func (w *Walk) freelist() bool {
	from, to, ok := w.findFreelist()
	return ok && w.freePages(from, to)
}

// findFreelist checks the header of the free list, and returns where its numbers are in the file.
func (w *Walk) findFreelist() (from, to int64, ok bool) {
	id := w.meta.Freelist
	at := int64(id) * PageBytes
	if id < 2 || id >= w.meta.Pages {
		w.problemf(int64(w.meta.Transaction%2)*PageBytes, "the free list is said to be page %d of %d", id, w.meta.Pages)
		return 0, 0, false
	}
	h, ok := w.header(id, "the free list", flagFreelist)
	if !ok {
		return 0, 0, false
	}
	w.Stats.Freelist = h.overflow + 1
	size := int64(h.overflow+1) * PageBytes
	count, begin := int64(h.count), int64(headerBytes)
	var err error
	if h.count == 0xFFFF {
		var first [8]byte
		err = source{w.file.r, at}.read(first[:], headerBytes)
		count, begin = int64(min(binary.NativeEndian.Uint64(first[:]), 1<<50)), headerBytes+8
	}
	if err != nil || begin+8*count > size {
		w.problemf(at, "page %d, the free list, holds %d pages in %d bytes: %v", id, count, size, err)
		return 0, 0, false
	}
	w.data(at+headerBytes, begin-headerBytes+8*count)
	return at + begin, at + begin + 8*count, true
}

// freePages reads the numbers of the free pages, which are at [from, to) in the file.
func (w *Walk) freePages(from, to int64) bool {
	numbers := bufio.NewReaderSize(io.NewSectionReader(w.file.r, from, to-from), windowBytes)
	var number [8]byte
	for before := uint64(1); from < to; from += 8 {
		if _, err := io.ReadFull(numbers, number[:]); err != nil {
			w.problemf(from, "the free list cannot be read: %v", err)
			return false
		}
		id := binary.NativeEndian.Uint64(number[:])
		switch {
		case id <= before || id >= w.meta.Pages:
			w.problemf(from, "the free list has page %d of %d, after page %d", id, w.meta.Pages, before)
		case w.seen.has(id):
			w.problemf(from, "page %d is in use, and in the free list", id)
		default:
			w.seen.set(id)
			w.Stats.Free++
		}
		before = id
	}
	return true
}
