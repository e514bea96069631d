package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
)

// memFile is the content of a file: the visible bytes, the durable bytes, and
// the changes between them.
type memFile struct {
	live    []byte
	durable []byte
	pending []fileChange
	written []byte // data of the pending writes; reused after a sync
}

// maxKeptBytes is the maximum size, in bytes, of the memory that a file keeps for later writes.
const maxKeptBytes = 64 << 10

// fileChange is a write of data at off or, if data is nil, a change of the size to off.
type fileChange struct {
	off  int64
	data []byte
}

// sizeAfter returns the size of a file of size bytes after c.
func (c fileChange) sizeAfter(size int64) int64 {
	if c.data == nil {
		return c.off
	}
	return max(size, c.off+int64(len(c.data)))
}

func (c fileChange) apply(content []byte) []byte {
	content = resize(content, c.sizeAfter(int64(len(content))))
	copy(content[c.off:], c.data)
	return content
}

func resize(content []byte, size int64) []byte {
	if size <= int64(len(content)) {
		return content[:size]
	}
	return append(content, make([]byte, size-int64(len(content)))...)
}

func (f *memFile) change(c fileChange) {
	f.live = c.apply(f.live)
	f.pending = append(f.pending, c)
}

// write records a write of a copy of p. If written is reallocated, earlier changes
// keep referring to the old memory.
func (f *memFile) write(off int64, p []byte) {
	start := len(f.written)
	f.written = append(f.written, p...)
	f.change(fileChange{off: off, data: f.written[start:len(f.written):len(f.written)]})
}

func (f *memFile) sync() {
	for _, c := range f.pending {
		f.durable = c.apply(f.durable)
	}
	f.clearPending()
}

// clearPending resets the changes after all of them are applied.
func (f *memFile) clearPending() {
	clear(f.pending)
	f.pending, f.written = f.pending[:0], f.written[:0]
	if cap(f.written) > maxKeptBytes {
		f.pending, f.written = nil, nil
	}
}

// failWriteback drops the pending data but keeps the size, which is metadata.
func (f *memFile) failWriteback() {
	f.durable = resize(f.durable, int64(len(f.live)))
	f.clearPending()
}

// memHandle is an open file.
type memHandle struct {
	fs       *Mem
	path     string
	file     *memFile
	writable bool
	restarts int
	closed   bool
}

func (m *Mem) handle(path string, file *memFile, writable bool) *memHandle {
	return &memHandle{fs: m, path: path, file: file, writable: writable, restarts: m.restarts}
}

// lock locks the file system and checks that the handle is usable.
func (h *memHandle) lock(op string, writes bool) error {
	h.fs.mu.Lock()
	switch {
	case h.closed || h.restarts != h.fs.restarts:
		return pathError(op, h.path, fs.ErrClosed)
	case writes && !h.writable:
		return pathError(op, h.path, fs.ErrPermission)
	}
	return nil
}

func (h *memHandle) unlock() { h.fs.mu.Unlock() }

func (h *memHandle) ReadAt(p []byte, off int64) (int, error) {
	defer h.unlock()
	if err := h.lock("read", false); err != nil {
		return 0, err
	}
	if off < 0 {
		return 0, pathError("read", h.path, fmt.Errorf("offset %d: %w", off, fs.ErrInvalid))
	}
	if off >= int64(len(h.file.live)) {
		return 0, io.EOF
	}
	n := copy(p, h.file.live[off:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (h *memHandle) WriteAt(p []byte, off int64) (int, error) {
	defer h.unlock()
	if err := h.lock("write", true); err != nil {
		return 0, err
	}
	if off < 0 {
		return 0, pathError("write", h.path, fmt.Errorf("offset %d: %w", off, fs.ErrInvalid))
	}
	if len(p) > 0 {
		h.file.write(off, p)
	}
	return len(p), nil
}

func (h *memHandle) Sync() error {
	defer h.unlock()
	if err := h.lock("sync", false); err != nil {
		return err
	}
	h.file.sync()
	return nil
}

func (h *memHandle) Truncate(size int64) error {
	defer h.unlock()
	if err := h.lock("truncate", true); err != nil {
		return err
	}
	if size < 0 {
		return pathError("truncate", h.path, errors.New("negative size"))
	}
	h.file.change(fileChange{off: size})
	return nil
}

// Allocate implements [Allocator].
func (h *memHandle) Allocate(size int64) error {
	if now, err := h.Size(); err != nil || now >= size {
		return err
	}
	return h.Truncate(size)
}

// Direct implements [DirectWriter], so that crashes meet the writes that a real disk gets.
func (h *memHandle) Direct(end int64) File {
	d, _ := newDirect(h, end)
	return d
}

func (h *memHandle) Size() (int64, error) {
	defer h.unlock()
	if err := h.lock("stat", false); err != nil {
		return 0, err
	}
	return int64(len(h.file.live)), nil
}

func (h *memHandle) Close() error {
	defer h.unlock()
	if err := h.lock("close", false); err != nil {
		return err
	}
	h.closed = true
	return nil
}
