package storage

import "paxos/protocol"

// Hold keeps an image, and the chunks after it, readable while newer images are written. It is
// not durable: a restart releases it. After FreeSpares, a store without an image deletes trimmed chunks even if they are held.
type Hold struct {
	store    *Store
	image    Image
	first    uint64 // the first held chunk
	installs uint64 // Store.installs when the hold began
}

// Hold holds the newest image and every chunk that it does not cover, or all chunks that are not
// trimmed if there is no image. Their disk space is freed with the first image or ReleaseSpace after Release,
// so the caller must call Release.
func (s *Store) Hold() *Hold {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	h := &Hold{store: s, image: s.Images().Newest, installs: s.installs}
	h.first = max(h.image.Index/protocol.ChunkEntries, s.Images().Kept)
	s.holds[h] = true
	return h
}

// Image returns the held image. Its Index is 0 if there was none.
func (h *Hold) Image() Image { return h.image }

// Whole reports whether no image of a peer was installed since h was created. After an
// installation the list continues behind that image, and missing chunks before it are never
// fetched. To read the list from h's image on, read the list first, then call Whole.
func (h *Hold) Whole() bool {
	h.store.databaseMu.Lock()
	defer h.store.databaseMu.Unlock()
	return h.installs == h.store.installs
}

// Release releases the image and the chunks.
func (h *Hold) Release() {
	h.store.databaseMu.Lock()
	defer h.store.databaseMu.Unlock()
	delete(h.store.holds, h)
}

// firstHeldChunk returns the number below which chunks may be deleted, at most kept. The
// caller holds databaseMu.
func (s *Store) firstHeldChunk(kept uint64) uint64 {
	if s.diskLow.Load() && s.Images().Newest.Index == 0 { // a trim must free space; a slow reader gets an error
		return kept
	}
	for h := range s.holds {
		kept = min(kept, h.first)
	}
	return kept
}

// HoldsDropped reports whether a Hold keeps chunks that the store no longer needs.
func (s *Store) HoldsDropped() bool {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	kept := s.Images().Kept
	return s.firstHeldChunk(kept) < kept
}

// isHeld reports whether an image is held. The caller holds databaseMu.
func (s *Store) isHeld(generation uint32) bool {
	for h := range s.holds {
		if h.image.Generation == generation {
			return true
		}
	}
	return false
}
