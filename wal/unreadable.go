package wal

import (
	"errors"
	"fmt"
	"io"

	"paxos/internal/folder/diskread"
	"paxos/vfs"
)

// A bad block (package diskread) is damage for as long as it cannot be read.
//
// Invariant: a frame that touches such a block is never valid, and never counts as torn or unwritten.

// unreadableByte stands for the content of such a block. It is not zero, so that cleanTail overwrites an unused one.
const unreadableByte = 0xFF

// unreadable returns the damage for a read that has met a bad block. It also matches cause.
func unreadable(path string, off int64, cause error) error {
	return fmt.Errorf("%w: %w", corrupt(path, off, faultUnreadable), cause)
}

const faultUnreadable = "the block cannot be read"

// read fills p from offset off. It notes the blocks that cannot be read; see checkReadable.
func (s *segment) read(p []byte, off int64) error {
	if s.checkReadable(off, int64(len(p))) == nil {
		if err := s.readFull(p, off); !diskread.IsBadBlock(err) {
			return err
		}
	}
	for len(p) > 0 {
		n := min(int64(len(p)), vfs.BlockBytes-off%vfs.BlockBytes)
		if err := s.readInBlock(p[:n], off); err != nil {
			return err
		}
		p = p[n:]
		off += n
	}
	return nil
}

// readInBlock is read within one block. It does not try a bad block again, because that can take a disk seconds.
func (s *segment) readInBlock(p []byte, off int64) error {
	if block := off / vfs.BlockBytes; s.badBlocks[block] == nil {
		err := s.readFull(p, off)
		if !diskread.IsBadBlock(err) {
			return err
		}
		if s.badBlocks == nil {
			s.badBlocks = map[int64]error{}
		}
		s.badBlocks[block] = err
	}
	for i := range p {
		p[i] = unreadableByte
	}
	return nil
}

func (s *segment) readFull(p []byte, off int64) error {
	got, err := s.source.ReadAt(p, off)
	switch {
	case got == len(p):
		return nil
	case err == nil || err == io.EOF:
		return io.ErrUnexpectedEOF
	}
	return err
}

// checkReadable returns the damage if read has met a bad block within the n bytes at off.
func (s *segment) checkReadable(off, n int64) error {
	if s.badBlocks == nil { // inlined, which a replay needs for each frame
		return nil
	}
	return s.findBadBlock(off, n)
}

func (s *segment) findBadBlock(off, n int64) error {
	for block := off / vfs.BlockBytes; block*vfs.BlockBytes < off+n; block++ {
		if cause := s.badBlocks[block]; cause != nil {
			return unreadable(s.path, block*vfs.BlockBytes, cause)
		}
	}
	return nil
}

// removeUnreadable removes a small file if it cannot be read, because it could not be overwritten either.
func removeUnreadable(fsys vfs.FS, path string) error {
	_, err := readChecked(fsys, path)
	switch {
	case diskread.IsBadBlock(err):
		return fsys.Remove(path)
	case errors.Is(err, ErrCorrupt), absent(err):
		return nil
	}
	return err
}
