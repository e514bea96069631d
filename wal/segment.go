package wal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"paxos/internal/folder/diskread"
	"paxos/vfs"
)

// segment is an open segment file.
type segment struct {
	header
	path string
	file vfs.File
	info fs.FileInfo // of file; see identify
	// source reads file. A segment that this process has made is not read.
	source diskread.File
	// filled is the offset up to which the blocks need no zeros; see fillAhead.
	filled int64
	// hole is the number of bytes at the end that were never written when recovery began; see findHole.
	hole int64
	// badBlocks has the errors of the blocks that could not be read, by their numbers.
	badBlocks map[int64]error
}

// zeros is what fillZeros writes. It is aligned, so that a direct write need not copy it.
var zeros = vfs.Aligned(blockBytes)

// makeSegment creates and opens the file of segment id, from a spare file if there is one. The
// file gets its final name only when its content is durable; see docs/internals/wal.md.
func (l *Log) makeSegment(id uint64, resumes Position) (s *segment, err error) {
	const tries = 3 // a cleaner may delete the file before it has that name
	for range tries {
		if s, err = l.makeSegmentOnce(id, resumes); !absent(err) {
			break
		}
	}
	return s, err
}

func (l *Log) makeSegmentOnce(id uint64, resumes Position) (*segment, error) {
	from, file, err := l.openUnused(id)
	if err != nil {
		return nil, fmt.Errorf("wal: open %s: %w", from, err)
	}
	h := header{id: id, logID: l.logID, size: l.segmentBytes, resumes: resumes}
	s := &segment{header: h, path: filePath(l.dir, id, kindSegment), file: file}
	if err := l.nameSegment(s, from); err != nil {
		_ = file.Close() // return the first error
		return nil, err
	}
	s.info = identify(l.fs, file) // last: on some file systems, the number of a file depends on its name or its blocks
	return s, nil
}

// openUnused opens a spare file that still exists, or else creates a file for segment id.
func (l *Log) openUnused(id uint64) (path string, file vfs.File, err error) {
	// The content of a spare does not matter: no frame in it is valid under another segment number.
	for n := len(l.spares) - 1; n >= 0; n-- {
		path, l.spares = filePath(l.dir, l.spares[n].id, kindSpare), l.spares[:n]
		if file, err = l.fs.Open(path); !absent(err) {
			return path, file, err
		}
	}
	path = filePath(l.dir, id, kindNew)
	file, err = l.fs.Create(path)
	return path, file, err
}

// nameSegment writes the header of segment s to the file at from, and renames it.
func (l *Log) nameSegment(s *segment, from string) error {
	start := s.encode()
	if filepath.Ext(from) == kindSpare {
		if s.size > vfs.BlockBytes { // a write to a part of a block reads it first, and an old block may be unreadable
			start = append(start, zeros[headerBytes:vfs.BlockBytes]...)
		}
		s.filled = s.size
	} else if err := s.allocate(from); err != nil {
		return err
	}
	if _, err := s.file.WriteAt(start, 0); err != nil {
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

// allocate allocates the blocks of the new file at path, without writing them if possible.
func (s *segment) allocate(path string) error {
	if a, ok := s.file.(vfs.Allocator); ok {
		if err := a.Allocate(s.size); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	s.filled = s.size
	return fillZeros(s.file, path, 0, s.size)
}

// smallBatch is the mean size of the recent batches, in bytes, up to which fillAhead writes zeros.
// With larger batches the zeros, which double the bytes written, cost more than they save.
const smallBatch = 16 << 10

// fillAhead is called before a batch of n bytes is written. If the batch reaches blocks that are
// only allocated and batches are small, it writes zeros after the batch. The first write of a block
// changes the file system's metadata, which makes its fdatasync take a third longer.
func (l *Log) fillAhead(n int64) error {
	l.meanBatch += (n - l.meanBatch) / 8
	s, end := l.active, l.off+n
	if end <= s.filled || l.meanBatch > smallBatch || !l.syncsEachBatch() {
		return nil
	}
	from := (end + vfs.BlockBytes - 1) &^ (vfs.BlockBytes - 1)
	s.filled = min(from+blockBytes, s.size)
	return fillZeros(s.file, s.path, from, s.filled)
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
func openSegment(fsys vfs.FS, path string, id, logID uint64, open func(string) (vfs.File, error)) (*segment, error) {
	file, err := open(path)
	if err != nil {
		return nil, fmt.Errorf("wal: open %s: %w", path, err)
	}
	s := existingSegment(fsys, path, file)
	if s.header, err = s.readHeader(id, logID); err != nil {
		_ = file.Close() // nothing was written
		return nil, err
	}
	return s, nil
}

// existingSegment returns the segment in an open file, without its header.
func existingSegment(fsys vfs.FS, path string, file vfs.File) *segment {
	return &segment{path: path, file: file, info: identify(fsys, file), source: diskread.File{FS: fsys, Path: path, Under: file}}
}

func (s *segment) readHeader(id, logID uint64) (header, error) {
	path := s.path
	buf := make([]byte, headerBytes)
	n, err := s.source.ReadAt(buf, 0)
	if diskread.IsBadBlock(err) {
		return header{}, unreadable(path, 0, err)
	}
	if err != nil && err != io.EOF {
		return header{}, fmt.Errorf("wal: read header of %s: %w", path, err)
	}
	h, err := decodeHeader(buf[:n])
	if errors.Is(err, errVersion) {
		return header{}, foreignError{corrupt(path, 0, "%v", err)}
	}
	if err != nil {
		return header{}, corrupt(path, 0, "%v", err)
	}
	size, err := s.file.Size()
	if err != nil {
		return header{}, fmt.Errorf("wal: size of %s: %w", path, err)
	}
	switch {
	case logID != 0 && h.logID != logID:
		return header{}, foreignError{corrupt(path, 0, "the segment belongs to log %016x, not %016x", h.logID, logID)}
	case h.id != id:
		return header{}, corrupt(path, 0, "the header is that of segment %d", h.id)
	case h.size != size:
		return header{}, corrupt(path, 0, "the file has %d bytes, the header declares %d", size, h.size)
	}
	return h, nil
}
