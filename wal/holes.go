package wal

import "paxos/vfs"

// Most of a short log was allocated but never written. Searching that for markers and remnants would take most of Open's time.
//
// Invariant: only bytes that a read would return as zeros are skipped, and only up to the end
// of the file. Frames are always read, so a wrong answer of the file system cannot shorten a replay.

// findHole asks the file system which part at the end of the segment was never written. It must be
// called before the frames are read, because zeros that the kernel has read ahead count as data.
func (s *segment) findHole() {
	if f, ok := s.file.(vfs.HoleFinder); ok {
		if end, err := f.DataEnd(); err == nil { // otherwise everything is read
			blocks := (end + vfs.BlockBytes - 1) &^ (vfs.BlockBytes - 1) // cleanTail writes whole ones
			s.hole = max(s.size-blocks, 0)
		}
	}
}

// dataEnd returns the offset from which on the segment is known to be zeros.
func (s *segment) dataEnd() int64 { return s.size - s.hole }

// checkHole forgets the hole if the batches, which end at st, have reached into it.
func (s *segment) checkHole(st *batchEnd) {
	if st.off > s.dataEnd() || st.off == s.dataEnd() && st.nonzero {
		s.hole = 0
	}
}
