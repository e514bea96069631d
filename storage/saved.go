package storage

import (
	"errors"
	"fmt"
	"slices"

	"paxos/internal/base/crc"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
)

// Saved is the last checkpoint of a stopped store, for tools that copy its list. It is read-only.
// Reading damaged data returns ErrCorrupt.
type Saved struct {
	open     kv.Opener
	db       *Database
	restored Restored
}

// ErrImages is returned when a list cannot be copied because an image of a state machine
// (package engine) replaced its front.
var ErrImages = errors.New("the list is not whole")

// OpenSaved opens the checkpoint of the store in o.Dir, whatever its identity. o.Want counts only if
// the file with the identity is missing: it must then be the whole identity that the database has.
// It reads the parts of the log that the checkpoint refers to. With the default o.OpenDB, no process may use the store;
// otherwise the error is ErrLocked.
func OpenSaved(o Options) (*Saved, error) {
	if o.Want.Store == 0 {
		o.Want = Identity{Role: protocol.RoleServer, ID: 1} // only for the check of the options
	}
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	s, err := openSaved(o)
	if err != nil {
		return nil, fmt.Errorf("read the checkpoint in %s: %w", o.Dir, datadir.Denied(classify(err), o.Dir))
	}
	return s, nil
}

func openSaved(o Options) (*Saved, error) {
	id, err := readIdentityFile(o)
	if errors.Is(err, ErrNotFormatted) && o.Want.Store != 0 {
		id, err = o.Want, nil
	}
	if err != nil {
		return nil, err
	}
	if err := refuseUnreplayed(o); err != nil {
		return nil, err
	}
	s := newStore(Options{FS: o.FS, Dir: o.Dir}, id)
	s.Reader.readOnly = true
	r, err := s.DB.open(o.OpenDB)
	if err != nil {
		return nil, errors.Join(err, s.release())
	}
	return &Saved{open: o.OpenDB, db: s.DB, restored: r.Done(r.Log)}, nil
}

// Identity returns the identity of the store.
func (s *Saved) Identity() Identity { return s.db.files.identity }

// Applied returns the instance up to which the list is applied.
func (s *Saved) Applied() protocol.Instance { return s.restored.Applied }

// Recovering reports whether the store may have lost votes; see Restored.
func (s *Saved) Recovering() bool { return s.db.last.recovering }

// Head returns the head of the list, or nil if there is none.
func (s *Saved) Head() []byte { return s.restored.Head }

// ChunkCount returns the number of chunks that the head needs, numbered from 0.
func (s *Saved) ChunkCount() uint64 { return s.db.last.ChunkCount }

// Images returns the images that cover the front of the list. An image may cover more entries
// than the head has, because images are written independently of checkpoints.
func (s *Saved) Images() Images { return s.db.Images() }

// Piece returns a piece of an image in Images.
func (s *Saved) Piece(i Image, number uint32) ([]byte, error) {
	data, err := s.db.reader.ImagePiece(i.Generation, number)
	if err == nil && data == nil {
		err = fmt.Errorf("piece %d of image %d of the store in %s: there is none", number, i.Generation, s.db.files.dir)
	}
	return data, s.reopenAfterDamage(err)
}

// reopenAfterDamage reopens the database after damage, because a damaged database must not be used again.
// Other parts of it may be intact.
func (s *Saved) reopenAfterDamage(damage error) error {
	if !errors.Is(damage, ErrCorrupt) {
		return damage
	}
	closed := s.db.reader.db.Close()
	return errors.Join(damage, closed, s.db.reader.open(s.open))
}

// Covers returns the position in the log where replay starts.
func (s *Saved) Covers() Position { return s.db.last.Covers }

// FirstNeeded returns the first segment of the log that Open needs, for wal.Options.KeepFrom.
func (s *Saved) FirstNeeded() uint64 { return s.db.firstNeeded() }

// LastReference returns the end of the last bytes in the log that the database refers to, for
// wal.Options.Durable.
func (s *Saved) LastReference() (Position, error) { return s.db.reader.lastReference() }

// Votes returns the votes in the checkpoint above Applied, in ascending order.
// Only a store of format 1 has any: later formats keep all votes in the log.
func (s *Saved) Votes() []protocol.Vote { return s.restored.Votes }

// Pins returns the bindings in the checkpoint, ascending by acceptor. The log may hold more.
func (s *Saved) Pins() []protocol.StoreBinding { return s.restored.Pins }

// Chunk returns a chunk that the head needs. The error is ErrImages if the chunk was
// dropped because an image covers it.
func (s *Saved) Chunk(n uint64) ([]byte, error) {
	data, err := s.db.reader.ChunkInto(nil, n)
	if err == nil && data == nil && n < s.Images().Kept && s.Images().Newest.Index == 0 {
		return nil, fmt.Errorf("chunk %d of the store in %s was trimmed", n, s.db.files.dir)
	}
	if err == nil && data == nil && n < s.Images().Kept {
		return nil, fmt.Errorf("%w: chunk %d of the store in %s was dropped: an image of a program's state has replaced it", ErrImages, n, s.db.files.dir)
	}
	if err == nil && data == nil {
		err = fmt.Errorf("chunk %d of the store in %s: the head needs %d only", n, s.db.files.dir, s.ChunkCount())
	}
	return data, s.reopenAfterDamage(err)
}

// CombineChunk returns a damaged chunk of this store from the parts of it that are left in the logs of this store and
// of others with the same list, or nil if these do not have all of it. A chunk can span many segments.
func (s *Saved) CombineChunk(n uint64, others []*Saved) []byte {
	own := s.chunkInLog(n)
	size := 0
	for _, r := range own.refs {
		size += r.bytes
	}
	entries := make([]byte, size)
	for _, from := range append(slices.Clip(others), s) {
		at := 0
		for _, r := range from.chunkInLog(n).refs {
			if part, err := from.db.files.logReader().join(nil, InLog{refs: []ref{r}}); err == nil && at < size {
				copy(entries[at:], part)
			}
			at += r.bytes
		}
	}
	if size == 0 || crc.Of(entries) != own.Extend(0) { // so only the very bytes that this store had are returned
		return nil
	}
	return slices.Concat(own.Before, entries, own.After)
}

// chunkInLog returns the references of a chunk, or none if it is not in the log or they cannot be read.
func (s *Saved) chunkInLog(n uint64) (v InLog) {
	err := s.db.reader.view("read the references of a chunk", func(tx kv.Tx) (err error) {
		if value, inLog, _ := unsealed(format.BucketChunks, format.NumberKey(n), tx.Get(format.BucketChunks, format.NumberKey(n))); inLog {
			v, err = decodeInLog(slices.Clone(value))
		}
		return err
	})
	if s.reopenAfterDamage(err) != nil {
		return InLog{}
	}
	return v
}

// Close closes the database.
func (s *Saved) Close() error { return s.db.reader.db.Close() }
