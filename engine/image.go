package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/bits"

	"paxos/internal/large"
	"paxos/list"
	"paxos/storage"
)

// An image is the output of Snapshot, stored in pieces. It covers the start of
// the list, which may then be dropped. storage/image.go has the invariants.

// imageWriter splits the output of Snapshot into pieces.
type imageWriter struct {
	ctx   context.Context
	store *storage.ImageWriter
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
			return n, ErrStopped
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
	if len(w.raw) == 0 || w.err != nil {
		return w.err
	}
	w.err = w.store.Put(storage.Piece{Number: w.next, Data: list.EncodePiece(nil, w.raw), Bytes: len(w.raw)})
	w.next, w.bytes, w.raw = w.next+1, w.bytes+uint64(len(w.raw)), w.raw[:0]
	return w.err
}

// takeImage stores an image of the machine's current state, which covers the
// list's entries below index: in the background if the machine is a Snapshotter.
func (r *reader) takeImage(ctx context.Context, index uint64) error {
	r.countFrom(index)
	machine, ok := r.machine.(Snapshotter)
	if !ok || r.background == nil {
		return r.writeImage(ctx, index, r.machine.Snapshot)
	}
	snapshot, err := r.prepareSnapshot(machine)
	if err != nil {
		r.snapshotFailed(index, err)
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	r.writing.Store(true)
	wait := r.background(func() error {
		defer cancel()
		defer r.writing.Store(false)
		defer snapshot.Release()
		return r.writeImage(ctx, index, snapshot.Persist)
	})
	r.endWriting = func() {
		cancel()
		wait()
	}
	return nil
}

// countFrom starts counting towards the next image.
func (r *reader) countFrom(index uint64) {
	r.since, r.patience = 0, 0
	r.turns = turns{id: r.turns.id, from: index}
}

// prepareSnapshot calls PrepareSnapshot while no query reads the machine.
func (r *reader) prepareSnapshot(machine Snapshotter) (Snapshot, error) {
	r.applying.Lock()
	defer r.applying.Unlock()
	return machine.PrepareSnapshot()
}

// writeImage stores what snapshot writes as an image, which covers the list's entries
// below index. If snapshot fails there is no image, and the list stays longer.
func (r *reader) writeImage(ctx context.Context, index uint64, snapshot func(io.Writer) error) error {
	store, err := r.node.BeginImage()
	if err != nil {
		return err
	}
	w := &imageWriter{ctx: ctx, store: store, cut: cutter{most: r.piece}}
	err = snapshot(w)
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
func (r *reader) nameImage(pieces *storage.ImageWriter, index uint64) error {
	if err := pieces.Finish(index); err != nil {
		return err
	}
	r.images.Add(1)
	return nil
}

func (r *reader) snapshotFailed(index uint64, err error) {
	r.imageFailures.Add(1)
	r.log.Error("Snapshot of the state machine failed; all commands are kept until a later attempt succeeds", "index", index, "error", err)
}

// imageReader reads the output of Snapshot. It fails if the engine
// is being stopped, so that Stop does not wait for a long restore.
type imageReader struct {
	ctx   context.Context
	node  followed
	image storage.Image
	next  uint32
	rest  []byte // unread part of the piece before next
	err   error  // why it cannot continue; not io.EOF
}

// errReplaced is returned when an image was dropped
// while it was being read, because there are newer ones.
var errReplaced = errors.New("replaced by a newer image")

// Read implements io.Reader.
func (r *imageReader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 && r.err == nil {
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
		return nil, ErrStopped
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
	r.next++
	return raw, nil
}

// restore restores the machine from the newest image
// if that is ahead of it, and reports whether it did.
func (r *reader) restore(ctx context.Context) (done bool, err error) {
	if err := r.checkOnlyImage(); err != nil {
		return false, err
	}
	if r.restoreErr == nil && r.node.Images().Newest.Index <= r.next.Load() {
		return false, nil
	}
	r.endWriting()
	if err := r.discardProvisional(); err != nil { // the commands that cross it may be skipped
		return false, err
	}
	image, err := r.restoreNewest(ctx)
	if err != nil {
		return false, err
	}
	failAll(r.results.take(nil, image.Index), errPassed)
	r.countFrom(image.Index)
	r.incomplete, r.counted, r.missing = large.Incomplete{Reach: r.reach}, true, false // see complete
	r.restores.Add(1)
	r.passed()
	r.log.Info("restored the state machine from an image", "index", image.Index, "bytes", image.Bytes)
	return true, nil
}

// checkOnlyImage reads the newest image before a restore if the store has all commands, too. If
// the image is damaged, the store may give it up without another one, and a machine cannot be
// emptied again after half a Restore.
func (r *reader) checkOnlyImage() error {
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
func (r *reader) restoreNewest(ctx context.Context) (image storage.Image, err error) {
	r.applying.Lock()
	defer r.applying.Unlock()
	for err = errReplaced; errors.Is(err, errReplaced); {
		if image = r.node.Images().Newest; image.Index == 0 { // it was damaged after checkOnlyImage
			err = fmt.Errorf("%w: the only image was given up while it was being restored: start again", ErrDamaged)
			break
		}
		err = r.restoreFrom(ctx, image)
	}
	if r.restoreErr = err; err != nil {
		return image, err
	}
	r.next.Store(image.Index)
	return image, nil
}

// restoreFrom restores the machine from an image. The machine
// may ignore a read error, so that is checked here, too.
func (r *reader) restoreFrom(ctx context.Context, image storage.Image) error {
	from := &imageReader{ctx: ctx, node: r.node, image: image}
	err := r.machine.Restore(from)
	switch {
	case from.err != nil:
		return from.err
	case err != nil:
		return fmt.Errorf("%w: Restore of the image of the list's first %d entries: %w", ErrMachine, image.Index, err)
	}
	return r.checkRestored(image.Index)
}

// look calls f while the machine does not change. It returns an error
// if ctx ends before that, or if the machine could not be restored.
func (r *reader) look(ctx context.Context, f func()) error {
	if err := r.holdStill(ctx); err != nil {
		return err
	}
	defer r.applying.RUnlock()
	if r.restoreErr != nil {
		return fmt.Errorf("the state machine was only partly restored: %w", r.restoreErr)
	}
	f()
	return nil
}

// holdStill locks applying for reading. A machine can keep the lock for
// any time, so if ctx can end, another goroutine waits for the lock.
func (r *reader) holdStill(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if r.applying.TryRLock() {
		return nil
	}
	waiting := r.looking.Add(1)
	if ctx.Done() == nil {
		r.applying.RLock()
		r.looking.Add(-1)
		return nil
	}
	if waiting > maxResults { // their goroutines remain while the machine hangs
		r.looking.Add(-1)
		return ErrBusy
	}
	locked := make(chan struct{})
	go func() {
		r.applying.RLock()
		r.looking.Add(-1)
		select {
		case locked <- struct{}{}: // the caller unlocks it
		case <-ctx.Done():
			r.applying.RUnlock()
		}
	}()
	select {
	case <-locked:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the state machine is busy: %w", context.Cause(ctx))
	}
}

// turns makes the nodes write their images at different commands, so that a slow Snapshot holds up
// the machine of one node at a time. The list is divided into rounds, each a power of two long, and
// a node's ID determines its place in every round. A node whose image is due waits for that place.
// It needs no messages, and keeps its place after a restart, a restore or a change of the members.
type turns struct {
	id   NodeID // 0: images are written when they are due
	from uint64 // index of the last attempt to write an image
	at   uint64 // index of the turn that the node waits for; 0: none
}

// goldenRatio is 0.618... as a fraction of 2^64. Its multiples are far apart, however many there are.
const goldenRatio = 0x9e3779b97f4a7c15

// reached reports whether an image that is due may be written at index next.
// newest is the index of the last image.
func (t *turns) reached(newest, next uint64) bool {
	if t.id != 0 && t.at == 0 {
		round := uint64(1) << bits.Len64((next-max(t.from, newest))/2) // at most what the image took to become due
		place, _ := bits.Mul64(round, uint64(t.id)*goldenRatio)
		t.at = next + (place-next)%round
	}
	return next >= t.at
}
