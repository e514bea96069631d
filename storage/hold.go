package storage

// Hold keeps an image, and the chunks after it, readable while newer images are written. It is
// not durable: a restart releases it. After FreeSpares, a store without an image deletes trimmed chunks even if they are held.
type Hold struct {
	store    *Store
	image    Image
	first    uint64 // the first held chunk
	installs uint64 // imageSet.installs when the hold began
}

// Hold holds the newest image and every chunk that it does not cover, or all chunks that are not
// trimmed if there is no image. Their disk space is freed with the first image or ReleaseSpace after Release,
// so the caller must call Release.
func (s *Store) Hold() *Hold {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	h := &Hold{store: s}
	s.images.hold(h)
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
	return h.installs == h.store.images.installs
}

// Release releases the image and the chunks.
func (h *Hold) Release() {
	h.store.databaseMu.Lock()
	defer h.store.databaseMu.Unlock()
	delete(h.store.images.holds, h)
}

// HoldsDropped reports whether a Hold keeps chunks that the store no longer needs.
func (s *Store) HoldsDropped() bool {
	s.databaseMu.Lock()
	defer s.databaseMu.Unlock()
	kept := s.Images().Kept
	return s.images.firstHeldChunk(kept, s.diskLow.Load()) < kept
}
