package wal

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"paxos/vfs"
)

// segment is an open segment file.
type segment struct {
	header
	path string
	file vfs.File
}

// zeros is the block that new segments are filled with.
var zeros [blockBytes]byte

// makeSegment creates and opens the file of segment id, from a spare file if there is one. The
// file gets its final name only when its content is durable; see docs/wal.md.
func (l *Log) makeSegment(id uint64) (*segment, error) {
	from, open := filePath(l.dir, id, kindNew), l.fs.Create
	if n := len(l.spares); n > 0 { // its content does not matter: no frame in it is valid under another segment number
		from, open = filePath(l.dir, l.spares[n-1].id, kindSpare), l.fs.Open
		l.spares = l.spares[:n-1]
	}
	file, err := open(from)
	if err != nil {
		return nil, fmt.Errorf("wal: open %s: %w", from, err)
	}
	s := &segment{header{id, l.logID, l.segmentBytes}, filePath(l.dir, id, kindSegment), file}
	if err := l.nameSegment(s, from); err != nil {
		_ = file.Close() // return the first error
		return nil, err
	}
	return s, nil
}

// nameSegment writes the header of segment s to the file at from, and renames it.
func (l *Log) nameSegment(s *segment, from string) error {
	if filepath.Ext(from) == kindNew {
		if err := l.allocate(s.file, from, s.size); err != nil {
			return err
		}
	}
	if _, err := s.file.WriteAt(s.encode(), 0); err != nil {
		return fmt.Errorf("wal: write header of %s: %w", from, err)
	}
	if err := l.sync(s.file, from); err != nil {
		return err
	}
	if err := l.fs.Rename(from, s.path); err != nil {
		return fmt.Errorf("wal: rename %s to %s: %w", from, s.path, err)
	}
	return l.syncDir()
}

// maxZeroedCommit is the mean size of a commit, in bytes, up to which new segments are filled with
// zeros. In blocks that are only allocated, every fdatasync also updates the file system's
// metadata, which takes about 0.05 ms. With larger commits this costs less than the zeros,
// which double the bytes written. With them, old segments also leave the page cache (evictOldSegment).
const maxZeroedCommit = 16 << 10

// allocate allocates the blocks of a new file. It fills them with zeros unless commits are large.
func (l *Log) allocate(file vfs.File, path string, size int64) error {
	if a, ok := file.(vfs.Allocator); ok && l.largeCommits {
		if err := a.Allocate(size); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	return fillZeros(file, path, 0, size)
}

func fillZeros(file vfs.File, path string, from, to int64) error {
	for off := from; off < to; {
		n, err := file.WriteAt(zeros[:min(to-off, blockBytes)], off)
		if err != nil {
			return fmt.Errorf("wal: fill %s with zeros at %d: %w", path, off, err)
		}
		off += int64(n)
	}
	return nil
}

// openSegment opens segment id and checks its header. A logID of 0 accepts any log.
func openSegment(path string, id, logID uint64, open func(string) (vfs.File, error)) (*segment, error) {
	file, err := open(path)
	if err != nil {
		return nil, fmt.Errorf("wal: open %s: %w", path, err)
	}
	h, err := readHeader(file, path, id, logID)
	if err != nil {
		_ = file.Close() // nothing was written
		return nil, err
	}
	return &segment{h, path, file}, nil
}

func readHeader(file vfs.File, path string, id, logID uint64) (header, error) {
	buf := make([]byte, headerBytes)
	n, err := file.ReadAt(buf, 0)
	if err != nil && err != io.EOF {
		return header{}, fmt.Errorf("wal: read header of %s: %w", path, err)
	}
	h, err := decodeHeader(buf[:n])
	if err != nil {
		return header{}, corrupt(path, 0, "%v", err)
	}
	size, err := file.Size()
	if err != nil {
		return header{}, fmt.Errorf("wal: size of %s: %w", path, err)
	}
	switch {
	case h.id != id:
		return header{}, corrupt(path, 0, "the header is that of segment %d", h.id)
	case logID != 0 && h.logID != logID:
		return header{}, corrupt(path, 0, "the segment belongs to log %016x, not %016x", h.logID, logID)
	case h.size != size:
		return header{}, corrupt(path, 0, "the file has %d bytes, the header declares %d", size, h.size)
	}
	return h, nil
}
