package storage

import (
	"bytes"
	"errors"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
)

// withChunks returns a running store with four chunks in its database, and the damage that it reports.
func withChunks(t *testing.T) (*world, *[]*Damage) {
	w, found := opened1(t), new([]*Damage)
	must(t, w.commit(vote(1, 1)))
	c := w.freeze(1)
	c.ChunkCount = 4
	must(t, w.save(c, 0, 1, 2, 3))
	w.kill()
	_, err := w.openRepairing(found)
	must(t, err)
	return w, found
}

func TestADamagedChunkFailsAloneUntilItIsReplaced(t *testing.T) {
	w, found := withChunks(t)
	damageValue(format.BucketChunks, format.NumberKey(2), flipLast)(t, w)
	if _, err := w.store.Chunk(2); !IsDamage(err) || !errors.Is(err, ErrCorrupt) {
		t.Fatalf("read the damaged chunk: %v", err)
	}
	if len(*found) != 1 || (*found)[0].Part != (Part{PartChunk, 2}) || (*found)[0].Structure {
		t.Fatalf("reported: %+v", *found)
	}
	must(t, w.commit(vote(1, 2)))
	if !w.chunkThere(t, 1) {
		t.Error("another chunk is missing")
	}
	must(t, w.store.DB.ReplaceChunk(chunksOf([]uint64{2})[0]))
	w.powerCut()
	reopened(t, w)
	must(t, w.checkChunks())
}

func TestALostKeyIsDamageToTheStructure(t *testing.T) {
	w, found := withChunks(t)
	damageValue(format.BucketChunks, format.NumberKey(2), lose)(t, w)
	if _, err := w.store.Chunk(2); !IsDamage(err) || !(*found)[0].Structure {
		t.Errorf("%v, reported: %+v", err, *found)
	}
}

func TestAChunkInTheLogIsReplacedByOneInTheDatabase(t *testing.T) {
	w, _ := withChunks(t)
	w.mark = w.store.Covered().Offset + 60 // within the value
	must(t, w.commit(vote(5, 2)))
	must(t, w.leave(4, 2))
	flipRecord(t, w)
	if _, err := w.store.Chunk(4); !IsDamage(err) {
		t.Fatalf("read the damaged chunk: %v", err)
	}
	if w.store.DB.Find([]protocol.Extract{{Instance: 2, Block: vote(5, 2).Vote.Value}}) != nil {
		t.Error("a new reference may point into the damaged log")
	}
	must(t, w.store.DB.ReplaceChunk(Chunk{Number: 4, Data: w.reference.chunks[4]}))
	must(t, w.checkChunks())
}

func TestACheckpointRepairsWhatTheNextStartWouldRead(t *testing.T) {
	for name, damage := range map[string]change{
		"the identity":     damageValue(format.BucketMeta, []byte(format.KeyIdentity), flipLast),
		"the state":        damageValue(format.BucketMeta, []byte(format.KeyState), flipLast),
		"a batch":          flipRecord,
		"a segment header": flip(firstSegment, 20),
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := withChunks(t)
			w.mark = w.store.Covered().Offset
			must(t, w.commit(binding(2)))
			must(t, w.store.DB.CheckCheckpoint())
			damage(t, w)
			if err := w.store.DB.CheckCheckpoint(); !IsDamage(err) {
				t.Fatalf("the check returned %v", err)
			}
			must(t, w.commit(binding(2)))
			c := w.freeze(1)
			c.ChunkCount = 4
			must(t, w.save(c))
			must(t, w.store.DB.CheckCheckpoint())
			must(t, w.matchReference(reopened(t, w)))
		})
	}
}

func TestAPartIsShedOnlyIfThatLeavesNoGap(t *testing.T) {
	const chunk = protocol.ChunkEntries
	older, newer := Image{Index: 2 * chunk, Generation: 1}, Image{Index: 5 * chunk, Generation: 2}
	both := Images{Newest: newer, Before: older, Kept: 2}
	for name, c := range map[string]struct {
		have Images
		part Part
		want Images
		ok   bool
	}{
		"a dropped chunk":                 {both, Part{PartChunk, 1}, both, true},
		"a chunk that the image covers":   {both, Part{PartChunk, 3}, Images{Newest: newer, Kept: 4}, true},
		"a chunk after the image":         {both, Part{PartChunk, 5}, both, false},
		"the older image":                 {both, Part{PartImage, 1}, Images{Newest: newer, Kept: 2}, true},
		"the newer image":                 {both, Part{PartImage, 2}, Images{Newest: older, Kept: 2}, true},
		"the only image, with all chunks": {Images{Newest: newer}, Part{PartImage, 2}, Images{}, true},
		"the only image":                  {Images{Newest: newer, Kept: 2}, Part{PartImage, 2}, Images{Newest: newer, Kept: 2}, false},
		"the checkpoint":                  {both, Part{Kind: PartCheckpoint}, both, false},
	} {
		if got, ok := c.have.without(c.part, 8); got != c.want || ok != c.ok {
			t.Errorf("%s: %+v, %v; want %+v, %v", name, got, ok, c.want, c.ok)
		}
	}
}

func TestAPeersImageReplacesTheOnlyOne(t *testing.T) {
	w, _ := withChunks(t)
	w.finishImage(t, 2*protocol.ChunkEntries)
	damaged := Part{PartImage, uint64(w.finishImage(t, 3*protocol.ChunkEntries).Generation)}
	_, err := w.store.DB.Shed(Part{PartImage, uint64(w.store.DB.Images().Before.Generation)})
	must(t, err)
	if shed, err := w.store.DB.Shed(damaged); shed || err != nil {
		t.Fatalf("shed without a replacement: %v, %v", shed, err)
	}
	const index = 2*protocol.ChunkEntries + 1
	fetched, err := w.writeImage(index)
	must(t, err)
	must(t, fetched.Adopt(index))
	if shed, err := w.store.DB.Shed(damaged); !shed || err != nil {
		t.Fatalf("shed with a replacement: %v, %v", shed, err)
	}
	w.powerCut()
	reopened(t, w)
	image := w.store.DB.Images().Newest
	if piece, err := w.store.Reader.ImagePiece(image.Generation, 0); image.Index != index || !bytes.Equal(piece, piecesOf(index)[0].Data) {
		t.Errorf("image %+v, first piece %x, %v", image, piece, err)
	}
}

func TestTheProgressOfTheScrubberIsKeptUnlessItIsDamaged(t *testing.T) {
	w, progress := opened1(t), Scrub{Running: true, Chunk: 3, Chunks: 9, Ended: 77, Repairs: 2}
	must(t, w.store.Notes.SaveScrub(progress))
	w.powerCut()
	if reopened(t, w); w.store.Notes.Scrub() != progress {
		t.Errorf("restored %+v", w.store.Notes.Scrub())
	}
	flip(datadir.Scrub, 12)(t, w)
	if got := w.store.Notes.Scrub(); got != (Scrub{}) {
		t.Errorf("from a damaged file: %+v", got)
	}
}

func TestAChunkIsNotShedForADamagedImage(t *testing.T) {
	w, _ := withChunks(t)
	image := w.finishImage(t, 3*protocol.ChunkEntries)
	for _, intact := range []bool{false, true} {
		damageValue(format.BucketImages, format.PieceKey(image.Generation, 0), flipLast)(t, w)
		if shed, err := w.store.DB.Shed(Part{PartChunk, 1}); shed != intact || err != nil || w.chunkThere(t, 0) == intact {
			t.Errorf("with an intact image %v: shed %v, %v", intact, shed, err)
		}
	}
}
