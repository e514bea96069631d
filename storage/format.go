package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/folder/format"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// formatStore creates a store in a folder without an identity file. That file is written last and
// atomically: it is the commit point. The remains of an interrupted format are replaced.
// contents, if not nil, replace the empty list.
func formatStore(o Options, contents *Contents) (Identity, error) {
	if err := refuseStored(o); err != nil {
		return Identity{}, err
	}
	id, commit, err := chooseIdentity(o)
	if err != nil {
		return Identity{}, err
	}
	covers, err := formatLog(o, id)
	if err != nil {
		return Identity{}, fmt.Errorf("format the log: %w", err)
	}
	if err := formatDatabase(o, id, covers); err != nil {
		return Identity{}, fmt.Errorf("format the database: %w", err)
	}
	if contents != nil {
		if err := fill(o, id, covers, *contents); err != nil {
			return Identity{}, fmt.Errorf("fill the database: %w", err)
		}
	}
	return id, commit()
}

// refuseStored returns an error if a folder without an identity file may hold stored data. Such a
// folder has lost a part of its store and must not be formatted.
func refuseStored(o Options) error {
	what, err := storedInDatabase(o)
	if err == nil && what == "" {
		what, err = storedInLog(o)
	}
	if err == nil && what != "" {
		err = fmt.Errorf("%w: %s: the file %q is missing, but %s: not formatted; %s", ErrCorrupt, o.Dir, datadir.Identity, what, datadir.NoIdentityRemedy)
	}
	return err
}

// storedInDatabase describes data in the database that formatStore did not write, if any.
func storedInDatabase(o Options) (what string, err error) {
	files := newStoreFiles(o.FS, o.Dir, Identity{})
	db, err := o.OpenDB(files.dbPath, false)
	if errors.Is(err, kv.ErrAbsent) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	err = db.View(func(tx kv.Tx) error {
		if tx.Get(format.BucketMeta, []byte(format.KeyState)) == nil {
			return nil
		}
		st, err := files.readStateOnly(tx)
		if _, unreserved := o.FS.Size(filepath.Join(o.Dir, datadir.Reserved)); unreserved == nil { // the format of a reserved store writes bindings
			st.bindings = nil
			st.Pins = 0
		}
		if err == nil && !st.fresh() || hasKeys(tx, format.BucketChunks) || hasKeys(tx, format.BucketVotes) || hasKeys(tx, format.BucketImages) {
			what = "the database holds a checkpoint"
		}
		return err
	})
	return what, errors.Join(err, db.Close())
}

// fresh reports whether s can be the state that formatStore writes. It does not compare the head: with
// nothing applied, that is the head of an empty list.
func (s *state) fresh() bool {
	formatted := newState(s.Covers)
	formatted.VotesSum = s.VotesSum // differs in format 1
	formatted.HasHead, formatted.HeadLen, formatted.HeadSum = s.HasHead, s.HeadLen, s.HeadSum
	return s.stateFixed == formatted.stateFixed && len(s.bindings) == 0 && s.Covers.Segment <= 1
}

func hasKeys(tx kv.Tx, b kv.Bucket) bool {
	return tx.Keys(b, nil, func([]byte) error { return errEnough }) != nil
}

// storedInLog describes data in the log that formatStore did not write, if any. formatStore writes one
// batch with the identity, which may be torn, and the marker of a clean close.
func storedInLog(o Options) (what string, err error) {
	dir := filepath.Join(o.Dir, datadir.Log)
	if _, err := o.FS.List(dir); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	err = wal.Inspect(wal.Options{FS: o.FS, Dir: dir}, wal.Position{}, func(f wal.Found) error {
		switch {
		case f.At.Segment > 1,
			(f.Kind == wal.KindRecord || f.Kind == wal.KindTorn) && f.Type != format.RecordFormatted,
			f.Kind == wal.KindCommit && f.Batch > 1,
			f.Kind == wal.KindDamaged && f.At.Offset == 0:
			what = fmt.Sprintf("the log holds a %s at %v", f.Kind, f.At)
		}
		return nil
	})
	return what, err
}

// formatLog creates the log and returns the position after its first record.
func formatLog(o Options, id Identity) (Position, error) {
	if err := clearLog(o); err != nil {
		return Position{}, err
	}
	log, _, err := wal.Open(logOptions(o, id), wal.Position{}, nil)
	if err != nil {
		return Position{}, err
	}
	var b wal.Batch
	b.Add(format.RecordFormatted, id.encode())
	covers, err := log.Commit(&b)
	return covers, errors.Join(err, log.Close())
}

// clearLog removes the log of an interrupted format.
func clearLog(o Options) error {
	dir := filepath.Join(o.Dir, datadir.Log)
	if err := o.FS.MkdirAll(dir); err != nil {
		return err
	}
	names, err := o.FS.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if name == datadir.Lock {
			continue
		}
		if err := o.FS.Remove(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return o.FS.SyncDir(dir)
}

func formatDatabase(o Options, id Identity, covers Position) error {
	db, err := o.OpenDB(filepath.Join(o.Dir, datadir.Database), true)
	if err != nil {
		return err
	}
	if err := syncDatabase(db); err != nil {
		return errors.Join(err, db.Close())
	}
	err = db.Update(func(tx kv.Tx) error {
		for _, b := range []kv.Bucket{format.BucketMeta, format.BucketVotes, format.BucketChunks, format.BucketInLog, format.BucketImages, format.BucketSections} {
			if err := tx.Clear(b); err != nil {
				return err
			}
		}
		if err := put(tx, format.BucketMeta, []byte(format.KeyIdentity), id.encode()); err != nil {
			return err
		}
		first := Checkpoint{Covers: covers, Head: o.Head, Pins: o.Bindings}
		st := first.state()
		return first.write(tx, &st, nil, Images{})
	})
	return errors.Join(err, db.Close())
}

// readFile reads a small file. It returns ErrCorrupt if the file is larger than most bytes.
func readFile(fsys vfs.FS, path string, most int64) ([]byte, error) {
	data, err := diskread.ReadFile(fsys, path, most+1)
	if err != nil {
		return nil, classify(err)
	}
	if int64(len(data)) > most {
		return nil, fmt.Errorf("%w: %s: file too large: more than %d bytes", ErrCorrupt, path, most)
	}
	return data, nil
}
