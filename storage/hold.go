package storage

// Hold keeps an image, and the chunks after it, readable while newer images are written. It is
// not durable: a restart releases it. After FreeSpares, a store without an image deletes trimmed chunks even if they are held.
type Hold struct {
	db       *Database
	image    Image
	first    uint64 // the first held chunk
	installs uint64 // imageSet.installs when the hold began
}

// Hold holds the newest image and every chunk that it does not cover, or all chunks that are not
// trimmed if there is no image. Their disk space is freed with the first image or ReleaseSpace after Release,
// so the caller must call Release.
func (d *Database) Hold() *Hold {
	d.mu.Lock()
	defer d.mu.Unlock()
	h := &Hold{db: d}
	d.images.hold(h)
	return h
}

// Image returns the held image. Its Index is 0 if there was none.
func (h *Hold) Image() Image { return h.image }

// Whole reports whether no image of a peer was installed since h was created. After an
// installation the list continues behind that image, and missing chunks before it are never
// fetched. To read the list from h's image on, read the list first, then call Whole.
func (h *Hold) Whole() bool {
	h.db.mu.Lock()
	defer h.db.mu.Unlock()
	return h.installs == h.db.images.installs
}

// Release releases the image and the chunks.
func (h *Hold) Release() {
	h.db.mu.Lock()
	defer h.db.mu.Unlock()
	delete(h.db.images.holds, h)
}

// HoldsDropped reports whether a Hold keeps chunks that the store no longer needs.
func (d *Database) HoldsDropped() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	kept := d.Images().Kept
	return d.images.firstHeldChunk(kept, d.diskLow.Load()) < kept
}
