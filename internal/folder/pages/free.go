package pages

import "math/bits"

// FreeSet is a set of pages that a transaction does not need. The zero value is empty.
type FreeSet struct {
	free bitmap // pages beyond its end did not exist yet, and count as free
	read bool   // the free list was intact
}

// CountFree returns the number of free pages of a transaction, and how many pages the free list
// itself takes. It reads only the header of the list, and returns false if that is damaged.
func (f *File) CountFree(m Meta) (free, list uint64, ok bool) {
	w := f.Walk(m, func(Problem) {})
	from, to, ok := w.findFreelist()
	free = uint64(to-from) / 8
	return free, w.Stats.Freelist, ok && !w.incomplete && free < m.Pages
}

// Free returns the free pages of a transaction, or none if its free list is damaged.
func (f *File) Free(m Meta) FreeSet {
	w := f.Walk(m, func(Problem) {})
	if !w.freelist() || w.incomplete {
		return FreeSet{}
	}
	w.seen.useWords()
	for id := m.Freelist; id < m.Freelist+w.Stats.Freelist; id++ { // seen, but not free
		w.seen.words[id/64] &^= 1 << (id % 64)
	}
	return FreeSet{free: w.seen, read: true}
}

// Intersect removes the pages that the transaction of other needs, and returns their number.
func (s *FreeSet) Intersect(other FreeSet) (removed uint64) {
	for i, word := range s.free.words {
		var keep uint64
		switch last := int(other.free.n / 64); {
		case !other.read:
		case i < last:
			keep = other.free.words[i]
		case i == last:
			keep = other.free.words[i] | ^uint64(0)<<(other.free.n%64)
		default:
			keep = ^uint64(0)
		}
		removed += uint64(bits.OnesCount64(word &^ keep))
		s.free.words[i] = word & keep
	}
	return removed
}

// LastRun returns the last run [first, end) of at most most pages of the set that ends at
// or before page below. If there is none, both are 0.
func (s *FreeSet) LastRun(below, most uint64) (first, end uint64) {
	for end = below; end > 0 && !s.free.has(end-1); {
		end--
	}
	for first = end; first > 0 && end-first < most && s.free.has(first-1); {
		first--
	}
	return first, end
}
