package wal

import (
	"bytes"
	"cmp"
	"fmt"

	"paxos/vfs"
)

// cleanTail prepares the end of the log for new batches. It makes the replayed batches durable and
// zeroes everything after them, so that no remnant can become part of a later batch. It does not
// write blocks that are already zero, and does not read the hole at the end of a segment.
//
// It writes the last batch again, unchanged. The process that wrote it may have ended before its
// sync succeeded. After a failed sync the batch may exist only in the page cache, in pages marked
// clean, which another sync does not write (safety rule 1). The same holds for the last batch
// before a salvage. All other batches were synced.
func (rc *recovery) cleanTail() error {
	for _, b := range rc.unsynced {
		if err := writeCopies(rc.log.fs, rc.log.dir, []batchCopy{b}); err != nil {
			return fmt.Errorf("wal: write the batch at %v again: %w", b.at, err)
		}
	}
	for i, s := range rc.open {
		rc.reader.reset(s)
		tail := rc.tailIn(i)
		off := tail
		if i == 0 {
			off = cmp.Or(rc.last.start, tail)
		}
		for n := int64(0); off < s.dataEnd(); off += n {
			// Zeros end at the end of a block, because only a write of all of it replaces an unreadable one.
			if n = min(s.dataEnd()-off, blockBytes-off%vfs.BlockBytes); off < tail {
				n = min(tail-off, blockBytes)
			}
			data, err := rc.reader.window(off, int(n))
			if err != nil {
				return err
			}
			if off < tail {
				if err := s.checkReadable(off, n); err != nil {
					return err
				}
				if _, err := s.file.WriteAt(data[:n], off); err != nil {
					return fmt.Errorf("wal: write %s at %d again: %w", s.path, off, err)
				}
			} else if !bytes.Equal(data[:n], zeros[:n]) {
				if err := fillZeros(s.file, s.path, off, off+n); err != nil {
					return err
				}
				rc.report.Cut += n
			}
		}
		if err := rc.log.sync(s.file, s.path); err != nil {
			return err
		}
	}
	return nil
}
