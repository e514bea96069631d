package storage

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"paxos/internal/core/section"
	"paxos/internal/folder/datadir"
	"paxos/list"
	"paxos/protocol"
)

// withOpenSegments returns a store on a real disk whose chunk 0 is in segments 1 and 2, in a process that may keep so many files.
func withOpenSegments(t *testing.T, files int) *world {
	before := keptFiles
	keptFiles = make(chan struct{}, files)
	w := onDisk(t, filepath.Join(t.TempDir(), "store"))
	t.Cleanup(func() {
		_ = w.store.Close(nil) // the test may have closed it
		if len(keptFiles) > 0 {
			t.Error("the closed store has not returned all of its files")
		}
		keptFiles = before
	})
	withSections(t, indexing(w))
	return w
}

// openForReading returns how many descriptors the process has for segments of the store, without those of the log's writer.
func (w *world) openForReading(t *testing.T) (n int) {
	dir, err := filepath.EvalSymlinks(w.real)
	must(t, err)
	all, err := filepath.Glob("/proc/self/fd/*")
	must(t, err)
	for _, fd := range all {
		target, _ := os.Readlink(fd) // the descriptor of Glob is closed
		if info, err := os.Lstat(fd); err == nil && info.Mode()&0o200 == 0 && filepath.Dir(target) == filepath.Join(dir, datadir.Log) {
			n++
		}
	}
	return n
}

func (w *world) wantOpen(t *testing.T, when string, want int) {
	t.Helper()
	if got := w.openForReading(t); got != want {
		t.Errorf("%s, %d segments are open, want %d", when, got, want)
	}
}

// dropChunk0 moves chunk 0 to the database, and lets a checkpoint drop its first segment.
func (w *world) dropChunk0(t *testing.T) {
	must(t, w.store.DB.MoveChunks([]Chunk{textChunk(0, list.Encoding{})}))
	must(t, w.store.DB.Checkpoint(w.freeze(protocol.ChunkEntries/32)))
}

func TestASegmentStaysOpenUntilItIsDropped(t *testing.T) {
	w := withOpenSegments(t, 8)
	w.wantReadable(t, "at first", 0, 1, 2)
	w.wantReadable(t, "again", 0, 1, 2)
	w.wantOpen(t, "after the reads", 2)
	w.dropChunk0(t)
	w.wantOpen(t, "after the drop", 1)
	must(t, w.close(nil))
	w.wantOpen(t, "after Close", 0)
}

func TestSectionsAreReadWhenNoFurtherSegmentMayStayOpen(t *testing.T) {
	for files := range 2 {
		t.Run(strconv.Itoa(files), func(t *testing.T) {
			w := withOpenSegments(t, files)
			w.wantReadable(t, "at the limit", 0, 1, 2)
			w.wantOpen(t, "at the limit", files)
		})
	}
}

func TestASegmentIsOpenedAgainAfterAFailedRead(t *testing.T) {
	w := withOpenSegments(t, 8)
	w.wantReadable(t, "at first", 0, 1, 2)
	must(t, w.store.Reader.segments.files[1].file.Close())
	w.wantReadable(t, "with a broken descriptor", 1, 2)
	w.wantReadable(t, "afterwards", 0, 1, 2)
	w.wantOpen(t, "afterwards", 2)
}

// Two concurrent reads can both find that their segment is not open.
func TestASegmentThatTwoReadsOpenStaysOpenOnce(t *testing.T) {
	w := withOpenSegments(t, 8)
	for range 2 {
		_, err := w.store.Reader.segments.openAndRead(w.store.files.logReader(), make([]byte, 0, 1), []ref{{segment: 1, bytes: 1, partial: true}})
		must(t, err)
	}
	w.wantOpen(t, "after both reads", 1)
}

func TestDamageIsFoundInASegmentThatIsOpen(t *testing.T) {
	w := withOpenSegments(t, 8)
	w.wantReadable(t, "at first", 0, 1, 2)
	f, err := os.OpenFile(w.store.Reader.segments.files[1].path, os.O_WRONLY, 0)
	must(t, err)
	defer f.Close()
	_, err = f.WriteAt([]byte(strings.Repeat("?", 500)), 32<<10)
	must(t, err)
	w.wantReadable(t, "after the damage", 1, 2)
}

func TestReadersBesideADropGetTheirSectionsAndKeepNoDroppedSegment(t *testing.T) {
	w := withOpenSegments(t, 8)
	var readers sync.WaitGroup
	for range 8 {
		readers.Go(func() {
			for range 200 {
				if !w.store.Reader.ReadSections(section.Place{}, func(section.Section) bool { return false }) {
					t.Error("a read of the first section has failed")
				}
			}
		})
	}
	w.dropChunk0(t)
	readers.Wait()
	w.wantOpen(t, "after the drop", 0)
}
