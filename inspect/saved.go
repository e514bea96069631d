package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"paxos/storage"
	"paxos/storage/kv"
	"paxos/storage/kv/pages"
)

// OpenSaved is storage.OpenSaved for this folder, but also works while the node is Running. The checkpoint is not
// older than that of an earlier call of State. The folder must stay open until the result is closed.
func (f *Folder) OpenSaved() (*storage.Saved, error) {
	if err := f.Err(); err != nil {
		return nil, err
	}
	o := storage.Options{Dir: f.dir, Pinned: f.Running()}
	if o.Pinned {
		o.OpenDB = func(string, bool) (kv.DB, error) { return pinnedDB{f}, nil }
	}
	return storage.OpenSaved(o)
}

var errReadOnly = errors.New("the store of a running process is read-only")

// pinnedDB is the database in the view that a running process has pinned.
type pinnedDB struct{ folder *Folder }

// View takes a new view if the process has released the old one. Chunks and pieces of images never change, so
// they fit a head from an earlier view, unless they were dropped.
func (d pinnedDB) View(read func(kv.Tx) error) error {
	f := d.folder
	for range pinTries {
		tx := &pinnedTx{folder: f}
		restore := f.redirect(tx.report)
		err := read(tx)
		restore()
		if tx.damage != nil {
			err = cmp.Or(f.outage.err, tx.damage)
		}
		if f.host == nil || f.host.holds() {
			return err
		}
		if err := f.repin(); err != nil {
			return err
		}
	}
	return errors.New("the running process released its view on each attempt; try again, or stop it")
}

func (pinnedDB) Update(func(kv.Tx) error) error { return errReadOnly }
func (d pinnedDB) Size() (int64, error)         { return d.folder.databaseSummary().DiskBytes, nil }
func (pinnedDB) Close() error                   { return nil }

// pinnedTx is a transaction of a pinnedDB.
type pinnedTx struct {
	folder *Folder
	damage error // the first that was found
}

func (tx *pinnedTx) report(x Finding) {
	if tx.damage == nil {
		tx.damage = fmt.Errorf("%w: %s", kv.ErrCorrupt, x)
	}
}

func (tx *pinnedTx) Get(b kv.Bucket, key []byte) (value []byte) {
	_ = tx.elements(b, key, func(e *pages.Element) error { // the only error is the one below
		if bytes.Equal(e.Key, key) {
			value = tx.value(b, e)
		}
		return errEnough
	})
	return value
}

func (tx *pinnedTx) Each(b kv.Bucket, from []byte, do func(key, value []byte) error) error {
	return tx.elements(b, from, func(e *pages.Element) error { return do(bytes.Clone(e.Key), tx.value(b, e)) })
}

func (tx *pinnedTx) Keys(b kv.Bucket, from []byte, do func(key []byte) error) error {
	return tx.elements(b, from, func(e *pages.Element) error { return do(bytes.Clone(e.Key)) })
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
