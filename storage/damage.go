package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"paxos/internal/folder/diskread"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// Decided data never changes, so a damaged copy of it can be replaced by any intact one. With
// Options.OnDamage, a read that meets such damage fails alone, and the store continues.
//
// Invariant: nothing intact is deleted for a repair before its replacement is durable.

// PartKind is a kind of Part.
type PartKind uint8

// The kinds of parts, and how they are repaired.
const (
	PartChunk      PartKind = iota + 1 // by ReplaceChunk, or Shed
	PartImage                          // by Shed, after ImageWriter.Adopt if necessary
	PartCheckpoint                     // by the next checkpoint: the state, the head, and the log after them
)

// Part is a part of a store that can be repaired while the store is open.
type Part struct {
	Kind   PartKind
	Number uint64 // of the chunk, or the generation of the image
}

func (p Part) String() string {
	switch p.Kind {
	case PartChunk:
		return fmt.Sprintf("chunk %d", p.Number)
	case PartImage:
		return fmt.Sprintf("image %d", p.Number)
	}
	return "the checkpoint"
}

// Damage is the error of a read that has met a damaged part, in a store that continues. It matches ErrCorrupt.
type Damage struct {
	Part
	// Structure is set if the database's own pages are damaged. The part
	// cannot be rewritten then, because a write could spread the damage.
	Structure bool
	Err       error
}

func (d *Damage) Error() string { return d.Err.Error() }

// Unwrap returns Err.
func (d *Damage) Unwrap() error { return d.Err }

// IsDamage reports whether err is a Damage, after which the store continues.
func IsDamage(err error) bool { return errors.As(err, new(*Damage)) }

// errMissing marks the damage of a key that must exist. Only damaged pages lose keys.
var errMissing = errors.New("missing")

// viewPart is view for a read of one part.
func (r *Reader) viewPart(p Part, doing string, read func(kv.Tx) error) error {
	if r.onDamage == nil {
		return r.view(doing, read)
	}
	if err := r.firstErr.get(); err != nil {
		return err
	}
	return r.partError(p, doing, r.tryView(read))
}

// partError reports the error of a read of one part as Damage, or ends the store with it.
func (r *Reader) partError(p Part, doing string, err error) error {
	switch err = classify(err); {
	case err == nil:
		return nil
	case vfs.TooManyFiles(err): // the scrubber must not end a store that nothing else has failed to read
		return fmt.Errorf("%s: %w", doing, err)
	case !errors.Is(err, ErrCorrupt), r.onDamage == nil:
		return r.firstErr.fail(doing, err)
	}
	r.log.votes.distrust() // other votes may be in the same damaged block
	damage := &Damage{Part: p, Structure: errors.Is(err, kv.ErrCorrupt) || errors.Is(err, errMissing), Err: fmt.Errorf("%s: %w", doing, err)}
	r.onDamage(damage)
	return damage
}

// Check reads a part. It returns nil if the part is intact, or the store does not need it.
func (d *Database) Check(p Part) (err error) {
	switch p.Kind {
	case PartChunk:
		_, err = d.reader.ChunkInto(nil, p.Number)
	case PartImage:
		named := d.Images()
		for _, image := range []Image{named.Newest, named.Before} {
			if uint64(image.Generation) == p.Number {
				err = d.reader.checkPieces(image)
			}
		}
		if err == nil {
			_, err = d.reader.ImagePiece(uint32(p.Number), format.DigestsPiece)
		}
	default:
		err = d.CheckCheckpoint()
	}
	return err
}

func (r *Reader) checkPieces(image Image) error {
	for n := range image.Pieces {
		if _, err := r.ImagePiece(image.Generation, n); err != nil {
			return err
		}
	}
	return nil
}

// CheckCheckpoint reads what the next Open would read, and returns the damage for which Open
// would refuse the store or lose votes. The next checkpoint after that copies all that it needs.
// It also deletes damaged indexes of chunks, and reports them once.
func (d *Database) CheckCheckpoint() error {
	if err := d.reader.checkPages(); err != nil { // first: a transaction needs them
		return err
	}
	indexes := d.checkIndexes()
	err := d.reader.viewPart(Part{Kind: PartCheckpoint}, "check the checkpoint", func(tx kv.Tx) error {
		if err := d.files.checkIdentity(tx); err != nil {
			return err
		}
		st, _, err := d.files.readState(tx)
		if err != nil {
			return err
		}
		if _, err := d.files.readImages(tx); err != nil {
			return err
		}
		if err := d.files.eachReference(tx, func(_, _ uint64) error { return nil }); err != nil {
			return fmt.Errorf("%w: %w", kv.ErrCorrupt, err) // no checkpoint writes these again
		}
		from := st.Covers
		if from.Less(d.salvagedAt) { // only the end of the recovery replaces what is before it
			from = d.salvagedAt
		}
		err = classify(d.reader.checkLog(from, func(Position, uint8, []byte) error { return nil }, nil))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		// The damage may be in the header, which a replay reads wherever it begins in the segment.
		if errors.Is(err, ErrCorrupt) && from.Segment == d.log.End().Segment {
			d.log.LeaveSegment()
		}
		return err
	})
	if err != nil {
		d.metaDamaged.Store(true)
	}
	return cmp.Or(err, indexes)
}

// checkPages checks the pages of the database that hold no values.
func (r *Reader) checkPages() error {
	db, ok := r.db.(kv.Checker)
	if err := r.firstErr.get(); !ok || err != nil {
		return err
	}
	repaired, err := db.Check()
	if err == nil && repaired != nil && r.onDamage != nil { // so that it is logged and counted like other repairs
		err = fmt.Errorf("%w: %w", ErrCorrupt, repaired)
	}
	return r.partError(Part{Kind: PartCheckpoint}, "check the database", err)
}

// checkLog replays the durable batches after a position, while further ones are written. The
// error is fs.ErrNotExist, and shows nothing, if a spare file was renamed while the folder was listed.
func (r *Reader) checkLog(from Position, replay wal.Replay, onGap func(wal.Gap)) error {
	log := logOptions(Options{FS: r.files.fs, Dir: r.files.dir}, r.files.identity)
	log.OnGap = onGap
	end := r.log.End()
	report, err := wal.Check(log, from, func(at Position, typ uint8, payload []byte) error {
		if end.Less(at) {
			return errEnough
		}
		return replay(at, typ, payload)
	})
	switch {
	case !report.End.Less(end): // what follows is being written, and may look damaged
		return nil
	case err == nil:
		return fmt.Errorf("%w: %s: the log ends at %v, but was written up to %v", ErrCorrupt, wal.SegmentPath(r.files.logDir(), end.Segment), report.End, end)
	}
	return err
}

// rewriteMeta writes the keys of the bucket meta that a checkpoint otherwise leaves alone.
func (f *storeFiles) rewriteMeta(tx kv.Tx, named Images) error {
	if named != (Images{}) || tx.Get(format.BucketMeta, []byte(format.KeyImages)) != nil {
		if err := named.write(tx); err != nil {
			return err
		}
	}
	return put(tx, format.BucketMeta, []byte(format.KeyIdentity), f.identity.encode())
}

// ReplaceChunk overwrites a damaged chunk with an intact copy, which the caller
// has verified. It does nothing if an image has replaced the chunk. An error is permanent (rule 9).
// The copy goes to the database; damaged bytes in the log stay there until their segment is dropped.
func (d *Database) ReplaceChunk(c Chunk) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := d.update(fmt.Sprintf("replace the damaged chunk %d", c.Number), func(tx kv.Tx) error {
		key := format.NumberKey(c.Number)
		if tx.Get(format.BucketChunks, key) == nil {
			return nil
		}
		if _, err := d.front.references.drop(tx, d.files, key); err != nil {
			return err
		}
		return d.writeChunk(tx, c)
	})
	if err != nil {
		return err
	}
	return d.dropFront("repair")
}

// Shed gives up a damaged chunk or image if the store's other images make it unnecessary, and
// reports whether the store no longer needs it. An error is permanent (rule 9).
func (d *Database) Shed(p Part) (shed bool, err error) {
	if err := d.checkReplacement(p); IsDamage(err) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	if shed, err = d.unname(p); !shed || err != nil {
		return false, err
	}
	return true, d.dropUnneeded()
}

// checkReplacement reads what would replace a part, if Shed would delete data that may be intact.
func (d *Database) checkReplacement(p Part) error {
	named := d.Images()
	chunks := d.ChunkCount()
	rest, ok := named.without(p, chunks)
	if !ok || rest == named {
		return nil
	}
	// With a chunk, the chunks before it go, too. An image may be intact if it only cannot be read.
	if p.Kind == PartImage {
		if err := d.Check(p); IsDamage(err) && !diskread.IsBadBlock(err) {
			return nil
		}
	}
	for n := rest.Newest.Front(chunks); n < named.Newest.Front(chunks); n++ {
		if _, err := d.reader.ChunkInto(nil, n); err != nil {
			return err
		}
	}
	return d.reader.checkPieces(rest.Newest)
}

func (d *Database) unname(p Part) (bool, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	named, ok := d.Images().without(p, d.last.ChunkCount)
	if !ok || named == d.Images() {
		return ok, nil
	}
	return true, d.setImages("give up the damaged "+p.String(), named)
}

// without returns images that do not need a part, if that leaves no gap in a list of that many chunks.
func (i Images) without(p Part, chunks uint64) (_ Images, ok bool) {
	switch {
	case p.Kind == PartChunk && p.Number < i.Kept:
	case p.Kind == PartChunk && p.Number < i.Newest.Front(chunks):
		if i.Kept = p.Number + 1; !i.reaches(i.Before.Index) {
			i.Before = Image{}
		}
	case p.Kind != PartImage:
		return i, false
	case p.Number == uint64(i.Before.Generation):
		i.Before = Image{}
	case p.Number != uint64(i.Newest.Generation):
	case i.reaches(i.Before.Index): // also if there is no older image, and no chunk was dropped
		i.Newest, i.Before = i.Before, Image{}
	default:
		return i, false
	}
	return i, true
}

// reaches reports whether the chunks that are kept continue an image of the given index.
func (i Images) reaches(index uint64) bool { return index/protocol.ChunkEntries >= i.Kept }

// Adopt is Finish for the image of a peer, which was fetched in place of a damaged part. If it is not
// the newest one, it becomes the older image, to which Shed can go back. An error is permanent (rule 9).
func (w *ImageWriter) Adopt(index uint64) error {
	return w.finish(index, func(image Image, named Images, _ uint64) Images {
		switch {
		case image.Index > named.Newest.Index: // Kept stays: the image that this one replaces may be damaged
			named.Newest, named.Before = image, named.Newest
		case named.reaches(image.Index):
			named.Before = image
		}
		return named
	})
}
