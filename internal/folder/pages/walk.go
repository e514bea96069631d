package pages

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// maxDepth is an upper bound for the depth of a tree.
const maxDepth = 32

// Tree is the tree of a bucket's keys. Its root is a page or, for a small
// bucket, part of a value.
type Tree struct {
	root      uint64
	reference int64  // file offset of the reference to root; 0: in the meta page
	inline    source // page of a small bucket
	size      int64
	Sequence  uint64 // bbolt's counter for the bucket
}

// Inline reports whether the tree is stored in the value that holds the bucket.
func (t Tree) Inline() bool { return t.size > 0 }

// Walk traverses the pages of a transaction.
type Walk struct {
	// Data, if not nil, is called for every part of the file that is in use.
	Data func(offset, bytes int64)
	// Stats holds counters of the visited pages.
	Stats Stats

	file       *File
	meta       Meta
	report     func(Problem)
	seen       bitmap // pages of trees and of the free list
	incomplete bool   // seen may be incomplete, because of a problem or skipped leaves
	leafLevel  int    // level of the leaves to skip; see Branches
	levels     [2 * maxDepth]page
	depth      int
}

// Stats holds the counters of a Walk.
type Stats struct {
	Branches, Leaves, Free, Freelist uint64 // pages, including overflow pages
	Depth                            int    // number of levels of the deepest tree
}

// ErrCut matches the Problem of a file that is shorter than its pages.
var ErrCut = errors.New("the file is cut")

// Walk returns a Walk over the pages of the transaction of m. It calls report for every problem.
func (f *File) Walk(m Meta, report func(Problem)) *Walk {
	w := &Walk{file: f, meta: m, report: report}
	limit := uint64(f.size)/PageBytes + 1
	w.seen = newBitmap(min(m.Pages, limit))
	if m.Pages > limit-1 {
		w.incomplete = true
		report(Problem{f.size, fmt.Sprintf("%v: it has %d bytes, but its %d pages take %d", ErrCut, f.size, m.Pages, m.Pages*PageBytes), ErrCut})
	}
	return w
}

// Root returns the tree whose keys are the names of the buckets.
func (w *Walk) Root() Tree { return Tree{root: w.meta.Root, Sequence: w.meta.Sequence} }

func (w *Walk) problemf(offset int64, format string, args ...any) {
	w.incomplete = true
	w.report(Problem{Offset: offset, Detail: fmt.Sprintf(format, args...)})
}

func (w *Walk) data(offset, bytes int64) {
	if w.Data != nil {
		w.Data(offset, bytes)
	}
}

// bounds are the limits for the keys of a page: low <= key < high, where nil means no limit.
// first is the key of the page in its parent.
type bounds struct {
	low, high, first []byte
	reference        int64 // file offset of first
}

// Each visits the elements of a tree in ascending order, starting at key from. If visit returns
// an error, Each stops and returns it. Problems are reported; unreadable elements are skipped.
func (w *Walk) Each(t Tree, from []byte, visit func(*Element) error) error {
	if t.Inline() {
		return w.inline(t, from, visit)
	}
	return w.node(t.root, 1, t.reference, bounds{}, from, visit)
}

// levelUnknown is the value of Walk.leafLevel until the first leaf is found.
const levelUnknown = -1

// Branches checks a tree without reading its leaves, except the first one. That one determines
// the level of all leaves. Each leaf may be referenced only once.
func (w *Walk) Branches(t Tree) {
	w.incomplete, w.leafLevel = true, levelUnknown
	_ = w.Each(t, nil, func(*Element) error { return nil })
	w.leafLevel = 0
}

// inline visits the elements of a bucket that is stored in a value.
func (w *Walk) inline(t Tree, from []byte, visit func(*Element) error) error {
	h := make([]byte, headerBytes)
	if err := t.inline.read(h, 0); err != nil {
		w.problemf(t.inline.at, "the page within a bucket: %v", err)
		return nil
	}
	head := decodeHeader(h)
	if head.id != 0 || head.flags != flagLeaf || head.overflow != 0 {
		w.problemf(t.inline.at, "the page within a bucket is marked as page %d with flags %#x and runs over %d more", head.id, head.flags, head.overflow)
		if head.flags != flagLeaf {
			return nil
		}
	}
	p := &w.levels[w.depth]
	w.depth++
	defer func() { w.depth-- }()
	if err := p.load(t.inline, head, t.size); err != nil {
		w.problemf(t.inline.at, "the page within a bucket: %v", err)
		return nil
	}
	return w.leaf(p, bounds{}, from, visit)
}

// header reads and checks the header of a page, and marks the page as seen.
func (w *Walk) header(id uint64, kind string, flags ...uint16) (h header, ok bool) {
	at := int64(id) * PageBytes
	if id < 2 || id >= w.meta.Pages || id >= w.seen.n {
		w.incomplete = true
		return h, false
	}
	b := make([]byte, headerBytes)
	if err := (source{w.file.r, at}).read(b, 0); err != nil {
		w.problemf(at, "page %d, %s, cannot be read: %v", id, kind, err)
		return h, false
	}
	h = decodeHeader(b)
	if h.id != id || !slices.Contains(flags, h.flags) || id+h.overflow >= w.meta.Pages {
		w.problemf(at, "page %d, %s, is marked as page %d with flags %#x and runs over %d more, of %d", id, kind, h.id, h.flags, h.overflow, w.meta.Pages)
		return h, false
	}
	if id+h.overflow >= w.seen.n {
		w.incomplete = true // the file is truncated, which was reported
		return h, false
	}
	for n := id; n <= id+h.overflow; n++ {
		if !w.seen.set(n) {
			w.problemf(at, "page %d, %s, which page %d begins, is used twice", n, kind, id)
			return h, false
		}
	}
	w.data(at, headerBytes)
	return h, true
}

// node visits the elements of the subtree at page id.
func (w *Walk) node(id uint64, depth int, named int64, b bounds, from []byte, visit func(*Element) error) error {
	if depth > maxDepth || w.depth >= len(w.levels) {
		w.problemf(int64(id)*PageBytes, "the tree is more than %d levels deep at page %d", maxDepth, id)
		return nil
	}
	if id < 2 || id >= w.meta.Pages {
		w.problemf(named, "reference to page %d of %d", id, w.meta.Pages)
		return nil
	}
	if depth == w.leafLevel {
		if !w.seen.set(id) {
			w.problemf(named, "page %d is used twice", id)
		}
		return nil
	}
	h, ok := w.header(id, "of a tree", flagBranch, flagLeaf)
	if !ok && named > 0 {
		w.problemf(named, "reference to page %d, which is not one for this place", id)
	}
	if !ok {
		return nil
	}
	at := int64(id) * PageBytes
	w.Stats.Depth = max(w.Stats.Depth, depth)
	if h.count == 0 && (named > 0 || h.flags == flagBranch) { // empty buckets are inline
		w.problemf(at, "page %d of a tree is empty", id)
		return nil
	}
	if h.flags == flagLeaf && w.leafLevel != 0 {
		if w.leafLevel != levelUnknown {
			w.problemf(at, "page %d is a leaf on level %d, others are on level %d", id, depth, w.leafLevel)
		}
		w.leafLevel = depth
		return nil
	}
	p := &w.levels[w.depth]
	w.depth++
	defer func() { w.depth-- }()
	if err := p.load(source{w.file.r, at}, h, int64(h.overflow+1)*PageBytes); err != nil {
		w.problemf(at, "page %d: %v", id, err)
		return nil
	}
	if h.flags == flagLeaf {
		w.Stats.Leaves += h.overflow + 1
		return w.leaf(p, b, from, visit)
	}
	w.Stats.Branches += h.overflow + 1
	return w.branch(p, depth, b, from, visit)
}

// branch visits the subtrees of a branch page.
func (w *Walk) branch(p *page, depth int, b bounds, from []byte, visit func(*Element) error) error {
	var last *Element // visited when the next key is known
	down := func(next []byte) error {
		if last == nil || next != nil && from != nil && bytes.Compare(next, from) <= 0 {
			return nil
		}
		high := next
		if high == nil {
			high = b.high
		}
		return w.node(last.child, depth+1, last.Entry, bounds{last.Key, high, last.Key, last.Entry}, from, visit)
	}
	err := w.elements(p, b, func(e *Element) error {
		err := down(e.Key)
		last = e
		return err
	})
	if err != nil {
		return err
	}
	return down(nil)
}

// elements checks the elements of a page and calls do for each.
func (w *Walk) elements(p *page, b bounds, do func(*Element) error) error {
	w.data(p.at+headerBytes, int64(len(p.table)))
	for i := range p.count {
		e, wrong, err := p.element(i)
		if err != nil {
			w.problemf(e.Entry, "page %d: %v", p.id, err)
			continue
		}
		w.order(p, i, e, &b, wrong)
		w.data(e.At, int64(len(e.Key))+e.Bytes)
		if err := do(&e); err != nil {
			return err
		}
	}
	return nil
}

// order checks a key against the previous one and the limits from the parent page.
func (w *Walk) order(p *page, i int, e Element, b *bounds, wrong string) {
	key := e.Key
	switch {
	case wrong != "":
		w.problemf(e.Entry, "page %d: %s", p.id, wrong)
	case i == 0 && b.first != nil && !bytes.Equal(key, b.first):
		w.problemf(b.reference, "page %d is said to begin with key %x, but it begins with %x", p.id, b.first, key)
		w.problemf(p.at, "page %d begins with key %x, but the page above it has %x", p.id, key, b.first)
	case b.low != nil && bytes.Compare(key, b.low) < 0, i > 0 && bytes.Equal(key, b.low):
		w.problemf(e.Entry, "page %d: key %x of element %d is out of order: it follows %x", p.id, key, i, b.low)
	case b.high != nil && bytes.Compare(key, b.high) >= 0:
		w.problemf(e.Entry, "page %d: key %x of element %d is out of order: %x begins the next page", p.id, key, i, b.high)
	}
	p.last = append(p.last[:0], key...)
	b.low = p.last
}

// leaf visits the elements of a leaf page.
func (w *Walk) leaf(p *page, b bounds, from []byte, visit func(*Element) error) error {
	return w.elements(p, b, func(e *Element) error {
		if from != nil && bytes.Compare(e.Key, from) < 0 {
			return nil
		}
		return visit(e)
	})
}

// Tree returns the bucket in the element. Its value is the number of the root page (8 bytes) and
// the sequence (8 bytes). If the number is 0, the bucket's only page follows.
func (e *Element) Tree() (Tree, error) {
	if !e.Bucket || e.Bytes < 16 {
		return Tree{}, fmt.Errorf("%d bytes are not a bucket", e.Bytes)
	}
	head, err := e.page.bytes(e.off, 16)
	if err != nil {
		return Tree{}, err
	}
	t := Tree{root: binary.NativeEndian.Uint64(head), reference: e.ValueAt(), Sequence: binary.NativeEndian.Uint64(head[8:])}
	switch {
	case t.root == 0 && e.Bytes < 16+headerBytes:
		return Tree{}, fmt.Errorf("a bucket of %d bytes without a page", e.Bytes)
	case t.root == 0:
		t.inline, t.size = source{e.page.r, e.ValueAt() + 16}, e.Bytes-16
	case e.Bytes != 16:
		return Tree{}, fmt.Errorf("a bucket with a page of its own takes %d bytes, not 16", e.Bytes)
	}
	return t, nil
}
