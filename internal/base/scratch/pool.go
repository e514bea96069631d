package scratch

import "sync"

// Buffer is memory that one goroutine borrows for a chunk. The garbage collector frees buffers that are not used.
type Buffer struct{ Bytes []byte }

var buffers = sync.Pool{New: func() any { return new(Buffer) }}

// Borrow returns a buffer whose Bytes are empty.
func Borrow() *Buffer {
	b := buffers.Get().(*Buffer)
	b.Bytes = b.Bytes[:0]
	return b
}

// Return gives the buffer back. Its Bytes must not be used afterwards.
func (b *Buffer) Return() { buffers.Put(b) }
