package storage

import (
	"bytes"
	"testing"

	"paxos/internal/lab/testutil/needs"
	"paxos/protocol"
)

// dropChunks drops the chunks below a number, by means of two images.
func (w *world) dropChunks(t *testing.T, below uint64) {
	t.Helper()
	for n := range uint64(2) {
		index := below*protocol.ChunkEntries + n
		image, err := w.writeImage(index)
		must(t, err)
		must(t, image.Finish(index))
	}
}

func (w *world) releaseSpace(t *testing.T) {
	t.Helper()
	for more := true; more; {
		var err error
		more, err = w.store.DB.ReleaseSpace()
		must(t, err)
	}
}

// onDiskWithChunks returns a store on disk whose checkpoint has count chunks of size bytes.
func onDiskWithChunks(t *testing.T, count uint64, size int) (*world, Checkpoint) {
	t.Helper()
	w := onDisk(t, t.TempDir())
	c := w.freeze(1)
	for n := range count {
		c.Chunks = append(c.Chunks, Chunk{Number: n, Data: bytes.Repeat([]byte{byte(n)}, size)})
	}
	c.ChunkCount = count
	must(t, w.store.DB.Checkpoint(c))
	return w, c
}

func TestTheSpaceOfDroppedChunksComesBack(t *testing.T) {
	needs.Linux(t, "only Linux punches holes")
	const count, dropped, size = 40, 36, 256 << 10
	w, c := onDiskWithChunks(t, count, size)
	w.dropChunks(t, dropped)
	if w.releaseSpace(t); w.store.Stats().DatabaseBytes < count*size {
		t.Errorf("%d bytes are left: the slack was released", w.store.Stats().DatabaseBytes)
	}
	must(t, w.store.DB.FreeSpares()) // the disk is nearly full
	if w.releaseSpace(t); w.store.Stats().DatabaseBytes > (count-dropped+1)*size {
		t.Errorf("%d bytes are left for %d chunks", w.store.Stats().DatabaseBytes, count-dropped)
	}
	must(t, w.store.Close(nil))
	_, err := w.open(false)
	must(t, err)
	for _, want := range c.Chunks[dropped:] {
		if data, err := w.store.Chunk(want.Number); err != nil || !bytes.Equal(data, want.Data) {
			t.Errorf("chunk %d has changed: %v", want.Number, err)
		}
	}
	must(t, w.store.Close(nil))
}

// longLog returns a store whose only chunk refers to the first of at least 12 segments.
func longLog(t *testing.T) *world {
	w := opened1(t)
	w.store.DB.front.logBytes = 100 * w.store.log.SegmentBytes()
	votesIn(t, w, 1, 1)
	must(t, w.leave(0, 1))
	last := protocol.Instance(1)
	for ; w.segments() < 12; last++ {
		votesIn(t, w, last+1, last+1)
	}
	c := w.freeze(last)
	c.ChunkCount = 1
	must(t, w.store.DB.Checkpoint(c))
	return w
}

func TestAnIdleStoreReleasesTheLogOfDroppedChunks(t *testing.T) {
	w := longLog(t)
	w.dropChunks(t, 1)
	if w.releaseSpace(t); w.segments() > 3 {
		t.Errorf("%d segments are left", w.segments())
	}
	w.powerCut()
	_, err := w.open(false)
	must(t, err)
}

func TestLimitLogOnlyLowersTheLimit(t *testing.T) {
	s := longLog(t).store
	segment := s.log.SegmentBytes()
	for _, c := range []struct{ limit, want int64 }{{10 * segment, 10}, {1, minLimitSegments}, {0, 100}, {200 * segment, 100}} {
		s.DB.LimitLog(c.limit)
		if want := max(int64(s.log.End().Segment)-c.want, 0) * segment; s.DB.Backlog() != want {
			t.Errorf("limit %d: a backlog of %d bytes, want %d", c.limit, s.DB.Backlog(), want)
		}
	}
}

// A reader that waits in a pager keeps its pin for minutes.
func TestAPinDoesNotKeepATrimFromFreeingAFullDisk(t *testing.T) {
	needs.Linux(t, "only Linux punches holes")
	const count, dropped, size = 40, 36, 256 << 10
	w, _ := onDiskWithChunks(t, count, size)
	_, err := w.store.DB.Pin()
	must(t, err)
	must(t, w.store.DB.FreeSpares()) // the disk is nearly full
	if w.releaseSpace(t); !w.store.DB.Pinned() {
		t.Error("a pin that keeps no space was released")
	}
	w.dropChunks(t, dropped)
	if w.releaseSpace(t); !w.store.DB.Pinned() {
		t.Error("a pin was released although the disk has room")
	}
	must(t, w.store.DB.FreeSpares())
	if w.releaseSpace(t); w.store.DB.Pinned() || w.store.Stats().DatabaseBytes > (count-dropped+1)*size {
		t.Errorf("%d bytes are left for %d chunks", w.store.Stats().DatabaseBytes, count-dropped)
	}
	must(t, w.store.Close(nil))
}
