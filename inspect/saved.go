package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"paxos/internal/folder/format"
	"paxos/internal/folder/pages"
	"paxos/storage"
	"paxos/storage/kv"
)

// OpenSaved is storage.OpenSaved for this folder, but takes no lock, and also works while the node runs. Afterwards,
// State is that of the same checkpoint. The folder must stay open until the result is closed. If the
// store changes meanwhile, the errors of the result's chunks and pieces are those of Chunks.
func (f *Folder) OpenSaved() (saved *storage.Saved, err error) {
	err = f.readWithState(func(*State) (err error) {
		if f.first.verdict.Interrupted() { // the files may be those of two stores
			return f.first.verdict.Err
		}
		saved, err = storage.OpenSaved(storage.Options{Dir: f.dir, Want: f.first.identity, FS: regularFiles{}, OpenDB: f.openDB, Pinned: f.running()})
		return err
	})
	if err = cmp.Or(f.Err(), err); err != nil {
		return nil, err // saved holds no resource of its own
	}
	return saved, nil
}

// openDB is a kv.Opener for the folder's database.
func (f *Folder) openDB(path string, _ bool) (kv.DB, error) {
	switch {
	case !f.reading, f.running() && f.first.hasMeta: // it is opened again after damage, or its process has checked it
		return pinnedDB{f}, nil
	case f.first.reader != nil: // a repair must not call a store usable that a start would refuse
		return pinnedDB{f}, kv.CheckPages(path, f.first.reader, f.first.file.Size())
	case isMissing(path):
		return nil, kv.ErrAbsent
	}
	return nil, fmt.Errorf("%w: %s is %w", kv.ErrCorrupt, path, errIrregular)
}

var errReadOnly = errors.New("an inspected store is read-only")

// pinnedDB is the database in the folder's views.
type pinnedDB struct{ folder *Folder }

// View implements kv.DB. Chunks and pieces of images never change, so
// those of a later view fit the head of the first one, unless they were dropped.
func (d pinnedDB) View(read func(kv.Tx) error) error {
	f := d.folder
	return f.read(func() error {
		tx := &pinnedTx{folder: f}
		defer f.redirect(tx.report)()
		err := read(tx)
		return cmp.Or(f.outage.err, tx.damage, tx.gone, err)
	})
}

func (pinnedDB) Update(func(kv.Tx) error) error { return errReadOnly }
func (d pinnedDB) Size() (int64, error)         { return d.folder.databaseSummary().DiskBytes, nil }
func (pinnedDB) Close() error                   { return nil }

// pinnedTx is a transaction of a pinnedDB.
type pinnedTx struct {
	folder *Folder
	damage error // the first that was found
	gone   error // why a later view does not have what the first one had
}

func (tx *pinnedTx) report(x Finding) {
	if tx.damage == nil {
		tx.damage = fmt.Errorf("%w: %s", kv.ErrCorrupt, x)
	}
}

func (tx *pinnedTx) Get(b kv.Bucket, key []byte) (value []byte) {
	f := tx.folder
	if n, err := format.DecodeNumberKey(key); err == nil && b == format.BucketChunks {
		tx.gone = cmp.Or(tx.gone, f.checkChunk(n))
	}
	before := tx.damage
	larger := 0                                            // keys; a damaged one may stand before the wanted key
	_ = tx.elements(b, key, func(e *pages.Element) error { // the only error is the one below
		if bytes.Equal(e.Key, key) {
			value = tx.value(b, e)
		} else if larger++; larger == 1 {
			return nil
		}
		return errEnough
	})
	if value != nil { // its checksum covers the key, so damage to its neighbors does not matter
		tx.damage = before
	}
	// Two stores may have different images with the same generation.
	if b == format.BucketImages && f.now != f.first && (value == nil || !f.now.hasSameStore(f.first)) {
		tx.gone = fmt.Errorf("%s: %w: its image was replaced", f.dir, ErrChanged)
	}
	return value
}

func (tx *pinnedTx) Each(b kv.Bucket, from []byte, do func(key, value []byte) error) error {
	return tx.elements(b, from, func(e *pages.Element) error { return do(bytes.Clone(e.Key), tx.value(b, e)) })
}

func (tx *pinnedTx) Keys(b kv.Bucket, from []byte, do func(key []byte) error) error {
	w, tree, found := tx.folder.bucket(b)
	if !found {
		return nil
	}
	return w.Each(tree, from, func(e *pages.Element) error { return do(bytes.Clone(e.Key)) }) // a large value is not entered
}

func (*pinnedTx) Put(kv.Bucket, []byte, []byte) error { return errReadOnly }
func (*pinnedTx) Delete(kv.Bucket, []byte) error      { return errReadOnly }
func (*pinnedTx) Clear(kv.Bucket) error               { return errReadOnly }

func (tx *pinnedTx) elements(b kv.Bucket, from []byte, visit func(*pages.Element) error) error {
	w, tree, found := tx.folder.bucket(b)
	if !found {
		return nil
	}
	return w.Values(tree, from, visit)
}

func (tx *pinnedTx) value(b kv.Bucket, e *pages.Element) []byte {
	value, err := sealedValue(e, b, nil)
	if err != nil {
		tx.folder.reportValue(e, "%v", err)
	}
	return value
}
