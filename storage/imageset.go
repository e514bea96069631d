package storage

import (
	"encoding/binary"
	"math"
	"sync/atomic"

	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
)

// imageSet knows which images and chunks a store must keep, and so which it may delete (invariant 4 in image.go).
//
// Database.mu guards all fields, except that named may be read without it. The holds share the lock
// of the transactions, so that no hold begins between the choice of the keys to delete and their deletion.
type imageSet struct {
	named      atomic.Pointer[Images] // replaced only after the transaction that names them is durable
	floor      uint64                 // the highest Checkpoint.Floor since Open
	generation uint32                 // of the last image begun
	writing    map[uint32]bool        // generations being written
	installs   uint64                 // peers' images installed since Open
	holds      map[*Hold]bool         // active holds
}

// open reads the named images, checks them against the state, and finds the last used generation.
func (set *imageSet) open(tx kv.Tx, files *storeFiles, st *state) error {
	named, err := files.readImages(tx)
	if err != nil {
		return err
	}
	if named.Kept > st.ChunkCount {
		return files.damaged("chunks below %d are dropped, but the list has %d only", named.Kept, st.ChunkCount)
	}
	set.named.Store(&named)
	set.generation = max(named.Newest.Generation, named.Before.Generation)
	for _, g := range generations(tx) { // a new image must not take over the pieces that a crash has left
		set.generation = max(set.generation, g)
	}
	return nil
}

// current returns the named images. It needs no lock.
func (set *imageSet) current() Images { return *set.named.Load() }

// begin returns the generation of a new image, whose pieces are kept until end.
func (set *imageSet) begin() uint32 {
	if set.generation == math.MaxInt32 {
		panic("storage: a store has two thousand million images in its life at most")
	}
	set.generation++
	set.writing[set.generation] = true
	return set.generation
}

// end records that an image is no longer being written. Unless it is named
// before the lock is released, its pieces may be deleted.
func (set *imageSet) end(generation uint32) { delete(set.writing, generation) }

// prepare returns the images that checkpoint c names, and whether it trims chunks.
// It replaces c.Floor with the floor that the checkpoint records.
func (set *imageSet) prepare(c *Checkpoint) (named Images, trims bool) {
	named = set.current()
	if c.Image != nil {
		named = c.Image.install(c.ImageIndex, named, c.ChunkCount)
	}
	set.floor = max(set.floor, c.Floor)
	// During a catch-up, the floor is a peer's and may be ahead of this list. The checkpoint records
	// it only up to ChunkCount, because Open takes more dropped chunks than the list has for damage.
	c.Floor = min(set.floor, c.ChunkCount)
	trims = c.Floor > named.Kept
	named.Kept = max(named.Kept, c.Floor)
	return named, trims
}

// checkpointed records that c is durable, with the images that prepare has returned.
func (set *imageSet) checkpointed(c *Checkpoint, named Images) {
	if c.Image != nil {
		set.end(c.Image.image.Generation)
		set.installs++
	}
	set.named.Store(&named)
}

// hold makes h keep the newest image and the chunks after it.
func (set *imageSet) hold(h *Hold) {
	named := set.current()
	h.image = named.Newest
	h.first = max(named.Newest.Index/protocol.ChunkEntries, named.Kept)
	h.installs = set.installs
	set.holds[h] = true
}

// firstHeldChunk returns the number below which chunks may be deleted, at most kept. diskLow is Database.diskLow.
func (set *imageSet) firstHeldChunk(kept uint64, diskLow bool) uint64 {
	if diskLow && set.current().Newest.Index == 0 { // a trim must free space; a slow reader gets an error
		return kept
	}
	for h := range set.holds {
		kept = min(kept, h.first)
	}
	return kept
}

// isHeld reports whether an image is held.
func (set *imageSet) isHeld(generation uint32) bool {
	for h := range set.holds {
		if h.image.Generation == generation {
			return true
		}
	}
	return false
}

// unneeded returns the keys of chunks and of pieces that may be deleted, at most dropKeys of each.
func (set *imageSet) unneeded(tx kv.Tx, diskLow bool) (chunks, pieces [][]byte) {
	kept := max(set.current().Kept, set.floor)
	return set.chunksBelow(tx, kept, dropKeys, diskLow), set.unneededPieces(tx)
}

// chunksBelow returns the keys of the first chunks below kept that are not held, but no more than most.
func (set *imageSet) chunksBelow(tx kv.Tx, kept uint64, most int, diskLow bool) (keys [][]byte) {
	kept = set.firstHeldChunk(kept, diskLow)
	_ = tx.Keys(format.BucketChunks, nil, func(key []byte) error {
		if len(keys) == most || binary.BigEndian.Uint64(key) >= kept {
			return errEnough
		}
		keys = append(keys, append([]byte(nil), key...))
		return nil
	})
	return keys
}

// unneededPieces returns the keys of some pieces of images that are neither
// named, held nor being written.
func (set *imageSet) unneededPieces(tx kv.Tx) (keys [][]byte) {
	named := set.current()
	for _, g := range generations(tx) {
		if g == named.Newest.Generation || g == named.Before.Generation || set.writing[g] || set.isHeld(g) {
			continue
		}
		_ = tx.Keys(format.BucketImages, format.PieceKey(g, 0), func(key []byte) error {
			if len(keys) == dropKeys || binary.BigEndian.Uint32(key) != g {
				return errEnough
			}
			keys = append(keys, append([]byte(nil), key...))
			return nil
		})
	}
	return keys
}

// generations returns the generations that have pieces, in ascending order. It reads one key of
// each: damage within an image must not prevent the use of the others.
func generations(tx kv.Tx) (all []uint32) {
	for from := uint32(0); ; {
		found := false
		_ = tx.Keys(format.BucketImages, format.PieceKey(from, 0), func(key []byte) error {
			all, found = append(all, binary.BigEndian.Uint32(key)), true
			return errEnough
		})
		if !found {
			return all
		}
		from = all[len(all)-1] + 1
	}
}
