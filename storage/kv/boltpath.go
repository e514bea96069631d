//go:build !js

package kv

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"sort"
	"sync"

	"go.etcd.io/bbolt"

	"paxos/internal/folder/pages"
)

// If damage puts a branch page among the leaves of a tree, it may lead back to the root. bbolt
// would then recurse until the stack overflows, which cannot be recovered from. Checking all
// leaves when the file is opened would take too long, so the path to a key is checked page by
// page before bbolt follows it. Like bbolt, these checks panic on damage; boltDB.guard recovers.
//
// In a write transaction bbolt holds some of these pages in memory, modified. But the branches
// that it follows change only when it commits.

const (
	boltHeader   = 16 // id 8, flags 2, count 2, overflow 4
	boltBranch   = 0x01
	boltLeaf     = 0x02
	boltMaxDepth = 32
	// boltTreeBytes is the size, from the start of a page, that holds all keys of a branch page
	// and the first key of a leaf: bbolt splits pages with more than four long keys.
	boltTreeBytes = boltHeader + 4*(16+pages.MaxKeyBytes)
)

// boltFile is the database file as seen by a transaction.
type boltFile struct {
	file  io.ReaderAt
	pages uint64
}

// boltPage is a page with its overflow pages.
type boltPage struct {
	file  *boltFile
	id    uint64
	flags uint16
	count int
	size  int64  // including overflow pages
	data  []byte // first bytes of the page
}

// page reads the first bytes of a page into data, which must have space for the header.
func (b *boltFile) page(id uint64, data []byte) *boltPage {
	if id < 2 || id >= b.pages {
		panic(fmt.Sprintf("reference to page %d of %d", id, b.pages))
	}
	p := &boltPage{file: b, id: id}
	p.read(data)
	native := binary.NativeEndian
	overflow := uint64(native.Uint32(p.data[12:]))
	if got := native.Uint64(p.data); got != id || id+overflow >= b.pages {
		panic(fmt.Sprintf("page %d of %d has the header of page %d with %d overflow pages", id, b.pages, got, overflow))
	}
	p.flags, p.count, p.size = native.Uint16(p.data[8:]), int(native.Uint16(p.data[10:])), int64(overflow+1)*boltPageBytes
	return p
}

func (p *boltPage) read(data []byte) {
	p.data = data
	if _, err := p.file.file.ReadAt(data, int64(p.id)*boltPageBytes); err != nil {
		panic(err)
	}
}

// bytes returns the bytes [from, to) of the page.
func (p *boltPage) bytes(from, to int64) []byte {
	if to > min(p.size, boltTreeBytes) {
		panic(fmt.Sprintf("page %d has %d bytes, and an element at %d to %d", p.id, p.size, from, to))
	}
	if to > int64(len(p.data)) {
		p.read(make([]byte, min(p.size, boltTreeBytes)))
	}
	return p.data[from:to]
}

// key returns the key of element i. An element holds the key's offset, relative to the element,
// and its length. In a leaf they follow the element's flags.
func (p *boltPage) key(i int) []byte {
	if i >= p.count {
		panic(fmt.Sprintf("page %d has %d elements", p.id, p.count))
	}
	at := boltHeader + 16*int64(i)
	e := p.bytes(at, at+16)
	if p.flags == boltLeaf {
		e = e[4:]
	}
	begin := at + int64(binary.NativeEndian.Uint32(e))
	return p.bytes(begin, begin+int64(binary.NativeEndian.Uint32(e[4:])))
}

// child returns the page that element i of a branch page refers to.
func (p *boltPage) child(i int) uint64 {
	return binary.NativeEndian.Uint64(p.data[boltHeader+16*i+8:])
}

// pageBuffers holds page buffers for descend.
var pageBuffers = sync.Pool{New: func() any { return new([boltPageBytes]byte) }}

// boltLeafPosition describes a leaf by the branch pages above it.
type boltLeafPosition struct {
	root  uint64 // page of the tree's root; 0: bbolt holds the tree in memory
	page  uint64
	level int    // number of branch pages above it
	first []byte // first key of the leaf; nil: the tree has no other leaf
	next  []byte // first key of the next leaf; nil: there is none
}

// contains reports whether a key belongs in the leaf.
func (p boltLeafPosition) contains(key []byte) bool {
	return bytes.Compare(key, p.first) >= 0 && (p.next == nil || bytes.Compare(key, p.next) < 0)
}

// descend returns the leaf of a key or, if before is set, the last leaf whose first key is before
// it. A tree that bbolt holds in memory is not checked.
func (b *boltFile) descend(root uint64, key []byte, before bool) boltLeafPosition {
	room := pageBuffers.Get().(*[boltPageBytes]byte)
	defer pageBuffers.Put(room)
	at := boltLeafPosition{root: root, page: root}
	for ; root != 0; at.level++ {
		p := b.page(at.page, room[:])
		switch {
		case at.level > 0 && !bytes.Equal(p.key(0), at.first):
			panic(fmt.Sprintf("page %d of the tree at page %d does not begin with its key in the page above", p.id, root))
		case p.flags == boltLeaf:
			return at
		case p.flags != boltBranch || at.level == boltMaxDepth:
			panic(fmt.Sprintf("page %d with flags %#x on level %d of the tree at page %d", p.id, p.flags, at.level, root))
		}
		// bbolt follows the last child whose first key is not after the key. This makes the same
		// comparisons, in case the keys are out of order.
		exact := false
		i := sort.Search(p.count, func(i int) bool {
			order := bytes.Compare(p.key(i), key)
			exact = exact || order == 0
			return order >= 0
		})
		if i > 0 && (before || !exact) {
			i--
		}
		at.first, at.page = bytes.Clone(p.key(i)), p.child(i)
		if i+1 < p.count {
			at.next = bytes.Clone(p.key(i + 1))
		}
		if at.next != nil && bytes.Compare(at.first, at.next) >= 0 {
			panic(fmt.Sprintf("page %d of the tree at page %d has its keys out of order", p.id, root))
		}
	}
	return at
}

// checkNeighbor checks the leaf whose first key is key or, if before is set, the last leaf that starts
// before key. It must be on the same level as the other leaf.
func (b *boltFile) checkNeighbor(other boltLeafPosition, key []byte, before bool) {
	at := b.descend(other.root, key, before)
	if at.level != other.level || !before && !bytes.Equal(at.first, key) {
		panic(fmt.Sprintf("page %d on level %d of the tree at page %d is not the leaf beside page %d on level %d", at.page, at.level, at.root, other.page, other.level))
	}
}

// checkPath checks the path to a key, and the leaves next to it. A cursor of bbolt moves to them
// without checks. bbolt may also merge them, even if they are below another branch page, because
// it merges branch pages too; and its cursor skips leaves that have become empty. Keys are mostly
// used in ascending order, so one check usually covers many of them.
func (t boltTx) checkPath(bucket *bbolt.Bucket, key []byte) {
	root := uint64(bucket.Root())
	if root == t.last.root && t.last.contains(key) {
		return
	}
	at := t.file.descend(root, key, false)
	t.file.checkNeighbor(at, at.first, true)
	if at.next != nil {
		t.file.checkNeighbor(at, at.next, false)
	}
	*t.last = at
}

// checkRoot checks the header of the root, which is on the path to no key. A commit replaces the root,
// and frees the pages that its header names: after damage, pages that are in use, or billions that do not exist.
func (t boltTx) checkRoot() error {
	t.file.page(t.db.anchors.newest.Root, make([]byte, boltHeader))
	return nil
}

// freelistBytes checks the header of the free list, for the same reason, and returns the size of its pages.
func (b *boltFile) freelistBytes(id uint64) int64 {
	data := make([]byte, boltHeader+8)
	p := b.page(id, data)
	count := int64(p.count)
	if count == 0xFFFF { // the count is the first element
		count = int64(binary.NativeEndian.Uint64(data[boltHeader:])) + 1
	}
	// bbolt chooses the size before it takes the list's own pages from the list.
	if most := boltHeader + 8*(count+1+p.size/boltPageBytes) + boltPageBytes; p.size > most {
		panic(fmt.Sprintf("page %d, the free list, has %d bytes for %d pages", p.id, p.size, count))
	}
	return p.size
}

// largeValue checks the page of a large value's bucket: it must be a leaf with one value.
func (b *boltFile) largeValue(id uint64) {
	p := b.page(id, make([]byte, boltHeader+16))
	e, u32 := p.data[boltHeader:], binary.NativeEndian.Uint32
	end := boltHeader + int64(u32(e[4:])) + int64(u32(e[8:])) + int64(u32(e[12:]))
	if p.flags != boltLeaf || p.count != 1 || u32(e) != 0 || end > p.size {
		panic(fmt.Sprintf("page %d with flags %#x and %d elements is not a leaf with a large value: element with flags %#x, up to byte %d of %d",
			id, p.flags, p.count, u32(e), end, p.size))
	}
}
