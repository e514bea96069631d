package wal

import (
	"fmt"
	"strings"
	"testing"

	"paxos/vfs"
)

// fickleDisk returns wrong bytes for each part of a file that was read before.
type fickleDisk struct{ vfs.FS }

func (d fickleDisk) OpenRead(path string) (vfs.File, error) {
	f, err := d.FS.OpenRead(path)
	return &fickleFile{File: f}, err
}

type fickleFile struct {
	vfs.File
	read int64 // the end of what was read
}

func (f *fickleFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	for i := range min(int64(n), f.read-off) {
		p[i] ^= 0x20
	}
	f.read = max(f.read, off+int64(n))
	return n, err
}

// A replay does not verify a checksum twice, so it must pass on the very bytes that were verified.
func TestAReplayGetsTheBytesThatWereVerified(t *testing.T) {
	for _, c := range []struct{ batches, records, bytes int }{{9, 1000, 61}, {3, 700, 1000}, {2, 2, MaxRecordBytes}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			o := options(vfs.NewMem(1))
			o.SegmentBytes = 5 << 20
			l, _, _, err := tryOpen(o, Position{})
			must(t, err)
			payload := strings.Repeat("x", c.bytes)
			for range c.batches {
				var batch Batch
				addAll(&batch, c.records, []byte(payload))
				_, err := l.Commit(&batch)
				must(t, err)
			}
			must(t, l.Close())

			o.FS = fickleDisk{o.FS}
			right := 0
			_, err = Check(o, Position{}, func(_ Position, _ uint8, got []byte) error {
				if string(got) == payload {
					right++
				}
				_ = append(got, "must not reach the next frame"...)
				return nil
			})
			if want := c.batches * c.records; err != nil || right != want {
				t.Errorf("%d of %d records were right: %v", right, want, err)
			}
		})
	}
}
