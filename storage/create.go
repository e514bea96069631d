package storage

import (
	"errors"
	"fmt"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
)

// Contents is the initial content of a store made by [Create]: a list only. It has no promises,
// rounds, votes or bindings, so none can be carried over by mistake (rules 2, 3 and 10).
type Contents struct {
	// Founding is the founding that the list belongs to; 0: it is unknown, or the store begins a new one.
	Founding protocol.FoundingID
	// Applied is the instance up to which the list is applied.
	Applied protocol.Instance
	// Head is the head of the list at Applied. It must not be nil.
	Head []byte
	// ChunkCount is the number of chunks that the head needs, numbered from 0.
	ChunkCount uint64
	// Floor is the number of chunks that are trimmed from the list.
	Floor uint64
	// Chunk returns chunk n. It is called in ascending order for each chunk from Floor on that the image does
	// not cover. The result must be valid until the next call; Create does not validate it.
	Chunk func(number uint64) ([]byte, error)
	// Image covers the first Image.Index entries of the list, or none if that is 0. The list may
	// be shorter only in a store for a new member, which fetches the other entries from the
	// cluster. A cluster started from such a list would append at an index that the image covers.
	Image Image
	// Piece returns a piece of the image, like Chunk. The pieces must match the
	// count and checksum in Image.
	Piece func(number uint32) (Piece, error)
}

// Create makes a store for o.Want in an empty or missing folder, and returns its identity with a
// new store ID. The identity file is written last: an interrupted Create leaves a folder that
// Open refuses (row 4 of the table in docs/internals/storage.md). A learner with this store becomes a voter
// only by a decided change (rule 13).
func Create(o Options, c Contents) (Identity, error) {
	return inEmptyFolder(o, func(o Options) (Identity, error) { return formatStore(o, &c) })
}

// inEmptyFolder calls build with the complete options while o.Dir is locked, unless that has a store.
func inEmptyFolder(o Options, build func(Options) (Identity, error)) (id Identity, err error) {
	if o, err = o.withDefaults(); err != nil {
		return id, err
	}
	defer func() {
		if err != nil {
			id = Identity{}
			err = fmt.Errorf("make a store in %s: %w", o.Dir, datadir.Denied(wrapDiskFull(classify(err), o.Dir), o.Dir))
		}
	}()
	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return id, err
	}
	lock, err := o.FS.Lock(filepath.Join(o.Dir, datadir.Lock))
	if err != nil {
		return id, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if found, err := readIdentityFile(o); !errors.Is(err, ErrNotFormatted) {
		return id, errors.Join(fmt.Errorf("%w: the folder holds one already: %s", ErrForeign, found), err)
	}
	return build(o)
}

// fill writes the first checkpoint. Pieces and chunks have their own transactions; the last one
// writes the head, the state and the name of the image.
func fill(o Options, id Identity, covers Position, c Contents) (err error) {
	s := newStore(Options{FS: o.FS, Dir: o.Dir}, id)
	if c.Founding != 0 {
		if err := s.Notes.SaveFounding(protocol.FoundingVote{ID: c.Founding}); err != nil {
			return err
		}
	}
	if err := s.Reader.open(o.OpenDB); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.release()) }()
	db := s.Reader.db
	first := Checkpoint{Covers: covers, Applied: c.Applied, Head: c.Head, ChunkCount: c.ChunkCount, Floor: c.Floor}
	named := Images{Kept: c.Floor}
	if c.Image.Index > 0 {
		if first.Image, err = fillImage(s.DB, c); err != nil {
			return err
		}
		named = first.Image.install(c.Image.Index, named, c.ChunkCount)
	}
	if err := fillChunks(db, c, named.Kept); err != nil {
		return err
	}
	st := first.state()
	if err := db.Update(func(tx kv.Tx) error { return first.write(tx, &st, nil, named) }); err != nil {
		return err
	}
	// A damaged meta page undoes the last transaction, and no log could bring this list back.
	return db.Update(func(kv.Tx) error { return nil })
}

// fillImage writes all pieces of the image. The image is named later.
func fillImage(d *Database, c Contents) (*ImageWriter, error) {
	w, err := d.BeginImage()
	for n := uint32(0); err == nil && n < c.Image.Pieces; n++ {
		var p Piece
		if p, err = c.Piece(n); err == nil {
			err = w.Put(p)
		}
	}
	if err == nil && !w.Matches(c.Image) {
		err = fmt.Errorf("%w: the pieces of the image of the list's first %d entries are not those that it was written with", ErrCorrupt, c.Image.Index)
	}
	return w, err
}

func fillChunks(db kv.DB, c Contents, from uint64) error {
	for n := from; n < c.ChunkCount; {
		err := db.Update(func(tx kv.Tx) error {
			for size := 0; n < c.ChunkCount && size < checkpointFactor*defaultTransactionBytes; n++ {
				data, err := c.Chunk(n)
				if err != nil {
					return err
				}
				if err := put(tx, format.BucketChunks, format.NumberKey(n), data); err != nil {
					return err
				}
				size += len(data)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
