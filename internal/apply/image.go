package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"paxos/internal/core/large"
	"paxos/internal/core/notes"
	"paxos/internal/node"
	"paxos/list"
	"paxos/storage"
)

// An image is the output of Snapshot, stored in pieces. It covers the start of
// the list, which may then be dropped. storage/image.go has the invariants.

// imageWriter splits the output of Snapshot into pieces.
type imageWriter struct {
	ctx   context.Context
	put   func(storage.Piece) error
	cut   cutter
	raw   []byte
	next  uint32
	bytes uint64
	err   error // the store's
}

// Write implements io.Writer. It fails once ctx has ended, so that
// neither Stop nor a restore waits for a long snapshot.
func (w *imageWriter) Write(p []byte) (n int, err error) {
	for len(p) > 0 {
		if w.ctx.Err() != nil {
			return n, node.ErrStopped
		}
		room, ends := w.cut.next(p)
		w.raw = append(w.raw, p[:room]...)
		p, n = p[room:], n+room
		if ends {
			if err := w.flush(); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

// flush writes the buffered piece to the store.
func (w *imageWriter) flush() error {
	if w.next == 0 {
		w.store(notes.Before(w.raw))
	}
	w.store(w.raw)
	w.raw = w.raw[:0]
	return w.err
}

// store writes a piece, unless it is empty or the store has failed.
func (w *imageWriter) store(raw []byte) {
	if len(raw) > 0 && w.err == nil {
		w.err = w.put(storage.Piece{Number: w.next, Data: list.EncodePiece(nil, raw), Bytes: len(raw)})
		w.next, w.bytes = w.next+1, w.bytes+uint64(len(raw))
	}
}

// WritePieces passes what snapshot writes to put, as the pieces of an image.
func WritePieces(ctx context.Context, snapshot func(io.Writer) error, put func(storage.Piece) error) error {
	w := &imageWriter{ctx: ctx, put: put, cut: cutter{most: list.MaxRawPiece}}
	err := snapshot(w)
	// The machine may have ignored that a write failed.
	return cmp.Or(context.Cause(ctx), err, w.flush())
}

// takeImage stores an image of the machine's current state, which covers the
// list's entries below index: in the background if the machine is a Snapshotter.
func (r *Reader) takeImage(ctx context.Context, index uint64) error {
	r.countFrom(index)
	state := r.notes
	if r.machine.Applied != nil && r.position != index {
		state.Position = r.position
	}
	own := state.Piece()
	if r.blocks() {
		if r.turn != nil {
			defer r.turn.EndTurn()
		}
		return r.writeImage(ctx, index, own, r.machine.Snapshot)
	}
	snapshot, err := r.prepareSnapshot()
	if err != nil {
		r.snapshotFailed(index, err)
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	r.writeBeside(cancel, func() error {
		defer snapshot.Release()
		return r.writeImage(ctx, index, own, snapshot.Persist)
	})
	return nil
}

// writeBeside runs write, which uses a Snapshot, in the background. cancel must make its writes fail.
func (r *Reader) writeBeside(cancel context.CancelFunc, write func() error) {
	r.writing.Store(true)
	wait := r.background(func() error {
		defer cancel()
		defer r.writing.Store(false)
		return write()
	})
	r.endWriting = func() {
		cancel()
		wait()
	}
}

// countFrom starts counting towards the next image.
func (r *Reader) countFrom(index uint64) {
	r.sinceImage = 0
	r.forceImageAt = 0
	r.deferred = false
	r.turns = turns{id: r.turns.id, from: index}
}

// prepareSnapshot calls PrepareSnapshot while no query reads the machine.
func (r *Reader) prepareSnapshot() (Snapshot, error) {
	r.applying.Lock()
	defer r.applying.Unlock()
	return r.machine.Prepare()
}

// writeImage stores what snapshot writes as an image, which covers the list's entries
// below index. own is the piece of the notes, or nil. If snapshot fails there is no image, and the list stays longer.
func (r *Reader) writeImage(ctx context.Context, index uint64, own []byte, snapshot func(io.Writer) error) error {
	store, err := r.node.BeginImage()
	if err != nil {
		return err
	}
	w := &imageWriter{ctx: ctx, put: store.Put, cut: cutter{most: r.pieceBytes}}
	w.store(own)
	if err = w.err; err == nil {
		err = snapshot(w)
	}
	if err == nil {
		err = w.flush()
	}
	switch {
	case w.err != nil:
		return w.err
	case ctx.Err() != nil: // the machine may have ignored that a write failed
		return store.Abort()
	case err != nil:
		r.snapshotFailed(index, err)
		return store.Abort()
	}
	r.log.Debug("wrote an image of the state machine", "index", index, "bytes", w.bytes, "pieces", w.next, "provisional", r.provisional != nil)
	if r.provisional != nil {
		r.provisional.pieces = store
		return nil
	}
	return r.nameImage(store, index)
}

// nameImage makes a written image replace the list's entries below index.
func (r *Reader) nameImage(pieces *storage.ImageWriter, index uint64) error {
	if err := pieces.Finish(index); err != nil {
		return err
	}
	r.images.Add(1)
	return nil
}

func (r *Reader) snapshotFailed(index uint64, err error) {
	r.imageFailures.Add(1)
	r.demand.index.Store(0)
	r.demand.failure.Store(&err)
	r.log.Error("Snapshot of the state machine failed; all commands are kept until a later attempt succeeds", "index", index, "error", err)
}

// imageReader reads the output of Snapshot. It fails if the engine
// is being stopped, so that Stop does not wait for a long restore.
type imageReader struct {
	ctx   context.Context
	node  Source
	image storage.Image
	next  uint32
	rest  []byte      // unread part of the piece before next
	err   error       // why it cannot continue; not io.EOF
	notes notes.State // from the first piece
}

// errReplaced is returned when an image was dropped
// while it was being read, because there are newer ones.
var errReplaced = errors.New("replaced by a newer image")

// Read implements io.Reader.
func (r *imageReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 && r.err == nil {
		if r.next == r.image.Pieces {
			return 0, io.EOF
		}
		r.rest, r.err = r.piece()
	}
	if r.err != nil {
		return 0, r.err
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (r *imageReader) piece() ([]byte, error) {
	if r.ctx.Err() != nil {
		return nil, node.ErrStopped
	}
	encoded, err := r.node.ImagePiece(r.image.Generation, r.next)
	switch {
	case err != nil:
		return nil, err
	case encoded == nil:
		return nil, errReplaced
	}
	raw, err := list.DecodePiece(nil, encoded)
	if err != nil {
		return nil, fmt.Errorf("piece %d of image %d: %w", r.next, r.image.Generation, err)
	}
	if r.next++; r.next > 1 {
		return raw, nil
	}
	var found bool
	if r.notes, found, err = notes.ReadPiece(raw); err != nil {
		return nil, fmt.Errorf("%w: image %d: %w", storage.ErrCorrupt, r.image.Generation, err)
	} else if found {
		return nil, nil
	}
	return raw, nil
}

// readNotes returns the state of the notes in the image. It reads the first piece unless Read has.
func (r *imageReader) readNotes() (notes.State, error) {
	if r.next == 0 && r.image.Pieces > 0 && r.err == nil {
		r.rest, r.err = r.piece()
	}
	return r.notes, r.err
}

// restore restores the machine from the newest image
// if that is ahead of it, and reports whether it did.
func (r *Reader) restore(ctx context.Context) (done bool, err error) {
	if err := r.checkOnlyImage(); err != nil {
		if r.checkNeverRestored() != nil { // it may have a part of the image
			r.refuseAccess(err)
		}
		return false, err
	}
	if r.restoreErr == nil && r.node.Images().Newest.Index <= r.next.Load() {
		return false, nil
	}
	if err := r.keepInitial(ctx, beforeImage); err != nil {
		return false, err
	}
	r.endWriting()
	if err := r.discardProvisional(); err != nil { // the commands that cross it may be skipped
		return false, err
	}
	if err := r.markRestored(); err != nil {
		return false, err
	}
	image, err := r.restoreNewest(ctx)
	if err != nil {
		return false, err
	}
	failAll(r.results.take(nil, image.Index), errPassed)
	r.countFrom(image.Index)
	r.incomplete = large.Incomplete{Reach: r.reach} // see complete
	r.counted = true
	r.needsImage = false
	r.publishIncomplete()
	r.restores.Add(1)
	r.passed()
	r.log.Info("restored the state machine from an image", "index", image.Index, "bytes", image.Bytes)
	return true, nil
}

// checkOnlyImage reads the newest image before a restore if the store has all commands, too. If
// the image is damaged, the store may give it up without another one, and a machine cannot be
// emptied again after half a Restore.
func (r *Reader) checkOnlyImage() error {
	for images := r.node.Images(); images.Kept == 0 && images.Newest.Index > r.next.Load(); {
		for n := range images.Newest.Pieces {
			if _, err := r.node.ImagePiece(images.Newest.Generation, n); err != nil {
				return err
			}
		}
		checked := images.Newest
		if images = r.node.Images(); images.Newest == checked {
			break
		}
	}
	return nil
}

// restoreNewest restores the machine from the newest image and blocks all access to it until
// that is complete, even if an image is dropped halfway and a newer one must be tried. If
// the machine cannot be restored, its state is undefined, and access is refused until it is.
func (r *Reader) restoreNewest(ctx context.Context) (image storage.Image, err error) {
	r.applying.Lock()
	defer r.applying.Unlock()
	r.restoreErr = ErrExited // unless the machine returns
	for err = errReplaced; errors.Is(err, errReplaced); {
		if image = r.node.Images().Newest; image.Index == 0 { // it was damaged after checkOnlyImage
			err = fmt.Errorf("%w: the only image was given up while it was being restored: start again", storage.ErrCorrupt)
			err = cmp.Or(r.checkNeverRestored(), err)
			break
		}
		err = r.restoreFrom(ctx, image)
	}
	if r.restoreErr = err; err != nil {
		return image, err
	}
	r.positioned = r.usesMarker() && r.machine.Applied() > 0
	r.applied.Store(image.Index)
	r.next.Store(image.Index)
	return image, nil
}

// restoreFrom restores the machine from an image. The machine
// may ignore a read error, so that is checked here, too.
func (r *Reader) restoreFrom(ctx context.Context, image storage.Image) error {
	from := &imageReader{ctx: ctx, node: r.node, image: image}
	err := r.machine.Restore(from)
	switch {
	case from.err != nil:
		return from.err
	case err != nil:
		return fmt.Errorf("%w: Restore of the image of the list's first %d entries: %w", ErrMachine, image.Index, err)
	}
	state, err := from.readNotes() // the machine may have read nothing
	if err != nil {
		return err
	}
	r.setNotes(state)
	return r.checkRestored(image.Index, state.Position)
}
