package scratch

import (
	"runtime"
	"slices"
	"sync"
)

// Pool is a sync.Pool for large items. A sync.Pool keeps an item for each processor that no other one
// can take, so its memory grows with the machine. A Pool has only as many as were in use at once.
// It drops an item that was not used between two garbage collections. The zero value is ready to use.
type Pool[T any] struct {
	mu     sync.Mutex
	free   []*T // the most recently used is last
	unused int  // number of items at the start of free that were not used since the last collection
	armed  bool // dropUnused will run after the next collection
}

// Get returns a free item, or a new zero value if there is none.
func (p *Pool[T]) Get() *T {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.free) - 1
	if last < 0 {
		return new(T)
	}
	item := p.free[last]
	p.free = slices.Delete(p.free, last, last+1)
	p.unused = min(p.unused, last)
	return item
}

// Put adds an item, which the caller must not use afterwards.
func (p *Pool[T]) Put(item *T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, item)
	p.arm()
}

// arm has dropUnused run after the next collection, unless the pool is empty. The caller holds mu.
func (p *Pool[T]) arm() {
	if p.armed || len(p.free) == 0 {
		return
	}
	p.armed = true
	// The object is garbage at once. It has a pointer, or it could share its allocation with a live one.
	runtime.AddCleanup(new(*byte), (*Pool[T]).dropUnused, p)
}

func (p *Pool[T]) dropUnused() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = slices.Delete(p.free, 0, p.unused)
	p.unused = len(p.free)
	p.armed = false
	p.arm()
}

// Buffer is memory that one goroutine borrows for a chunk. The garbage collector frees buffers that are not used.
type Buffer struct{ Bytes []byte }

var buffers Pool[Buffer]

// Borrow returns a buffer whose Bytes are empty.
func Borrow() *Buffer {
	b := buffers.Get()
	b.Bytes = b.Bytes[:0]
	return b
}

// Return gives the buffer back. Its Bytes must not be used afterwards.
func (b *Buffer) Return() { buffers.Put(b) }
