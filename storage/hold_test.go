package storage

import (
	"testing"

	"paxos/protocol"
)

// chunkThere reports whether the store has a chunk.
func (w *world) chunkThere(t *testing.T, n uint64) bool {
	t.Helper()
	data, err := w.store.Chunk(n)
	must(t, err)
	return data != nil
}

// finishImage writes an image and makes it the newest one.
func (w *world) finishImage(t *testing.T, index uint64) Image {
	t.Helper()
	image, err := w.writeImage(index)
	must(t, err)
	must(t, image.Finish(index))
	return w.store.DB.Images().Newest
}

func TestWhatIsHeldIsThereUntilTheFirstImageAfterItsRelease(t *testing.T) {
	w := opened1(t)
	before := w.store.DB.Hold() // without an image, all chunks are held
	c := w.freeze(12)
	c.ChunkCount, c.Chunks = 12, chunksOf([]uint64{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11})
	must(t, w.store.DB.Checkpoint(c))
	first := w.finishImage(t, 3*protocol.ChunkEntries)
	held := w.store.DB.Hold()
	if held.Image() != first || before.Image() != (Image{}) {
		t.Errorf("held are %+v and %+v, want %+v and none", held.Image(), before.Image(), first)
	}
	for index := uint64(4); index < 8; index++ {
		w.finishImage(t, index*protocol.ChunkEntries)
	}
	piece := func() []byte {
		data, err := w.store.Reader.ImagePiece(first.Generation, 0)
		must(t, err)
		return data
	}
	if kept := w.store.DB.Images().Kept; kept != 6 {
		t.Fatalf("chunks below %d are to be dropped, want 6", kept)
	}
	if !w.chunkThere(t, 0) || piece() == nil {
		t.Error("held data was deleted")
	}
	before.Release()
	w.finishImage(t, 8*protocol.ChunkEntries)
	if w.chunkThere(t, 2) || !w.chunkThere(t, 3) || piece() == nil {
		t.Error("want only the chunks below 3 deleted: an image covers them, and the others are held")
	}
	held.Release()
	w.finishImage(t, 9*protocol.ChunkEntries)
	if w.chunkThere(t, 7) || piece() != nil {
		t.Error("released data was kept")
	}
	must(t, w.checkImages(9*protocol.ChunkEntries))
	must(t, w.store.Close(nil))
}

func TestAnImageOfAPeerIsNoticedByWhoHoldsAnother(t *testing.T) {
	w := opened1(t)
	c := w.freeze(12)
	c.ChunkCount, c.Chunks = 4, chunksOf([]uint64{0, 1, 2, 3})
	must(t, w.store.DB.Checkpoint(c))
	hold := w.store.DB.Hold()
	w.finishImage(t, 3*protocol.ChunkEntries)
	if !hold.Whole() {
		t.Error("the store's own image must not interrupt the list")
	}
	image, err := w.writeImage(9 * protocol.ChunkEntries)
	must(t, err)
	c = w.freeze(20)
	c.ChunkCount, c.Image, c.ImageIndex = 9, image, 9*protocol.ChunkEntries
	must(t, w.store.DB.Checkpoint(c))
	if hold.Whole() {
		t.Error("chunks 4 to 8 are missing, but the hold that starts at chunk 0 is still whole")
	}
	if !w.store.DB.Hold().Whole() {
		t.Error("a hold of the peer's image must be whole")
	}
	must(t, w.store.Close(nil))
}
