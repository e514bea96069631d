package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/internal/folder/pages"
	"paxos/storage"
	"paxos/storage/kv"
)

// maxHeadBytes is far more than the head of a list takes. Longer values are not read.
const maxHeadBytes = 1 << 30

// errEnough, returned by a function that visits values or log entries, ends the visit without an error.
var errEnough = errors.New("enough")

func ignoreEnough(err error) error {
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// reportDatabase reports damage at an offset in the database file; -1: the entire file.
func (f *Folder) reportDatabase(offset int64, format string, args ...any) {
	f.report(Finding{File: f.path(datadir.Database), Offset: offset, Detail: fmt.Sprintf(format, args...)})
}

// walk returns a walk over the database that reports damaged pages.
func (f *Folder) walk() *pages.Walk {
	return f.now.file.Walk(f.now.meta, func(p pages.Problem) {
		x := Finding{File: f.path(datadir.Database), Offset: p.Offset, Detail: p.Detail}
		if errors.Is(p, pages.ErrCut) {
			x.kind = kindCut
		}
		f.report(x)
	})
}

// stored is a value of the database that was read and verified.
type stored struct {
	key   []byte
	value []byte
	at    int64 // offset of the key in the file
}

// values visits the values of a bucket from a key on, in order, and reports damaged ones. The caller is within a read.
func (f *Folder) values(b kv.Bucket, from []byte, visit func(stored) error) error {
	w, tree, found := f.bucket(b)
	if !found {
		return nil
	}
	return ignoreEnough(f.valuesIn(w, tree, b, from, func(e *pages.Element, value []byte) error { return visit(stored{e.Key, value, e.At}) }))
}

// bucket returns the tree of a bucket, and the walk that has found it.
func (f *Folder) bucket(b kv.Bucket) (w *pages.Walk, tree pages.Tree, found bool) {
	if !f.now.hasMeta {
		return nil, tree, false
	}
	w = f.walk()
	_ = w.Each(w.Root(), []byte(b), func(e *pages.Element) error { // the only error is the one below
		if string(e.Key) == string(b) {
			tree, found = f.tree(e)
		}
		return errEnough
	})
	return w, tree, found
}

// sealedValue returns the value of an element with its checksum. It may use the memory of buffer.
func sealedValue(e *pages.Element, b kv.Bucket, buffer []byte) ([]byte, error) {
	switch {
	case e.Bucket:
		return nil, fmt.Errorf("key %q in bucket %s is a bucket, not a value", e.Key, b)
	case e.Bytes > maxHeadBytes:
		return nil, fmt.Errorf("the value of key %q in bucket %s has %d bytes", e.Key, b, e.Bytes)
	}
	return e.Value(buffer)
}

// valuesIn is values for the tree of the bucket. A value is valid only during the call of visit.
func (f *Folder) valuesIn(w *pages.Walk, tree pages.Tree, b kv.Bucket, from []byte, visit func(*pages.Element, []byte) error) error {
	var sealed []byte // the value including its checksum
	return w.Values(tree, from, func(e *pages.Element) (err error) {
		var value []byte
		if sealed, err = sealedValue(e, b, sealed); err == nil {
			value, err = f.storeLog().Unseal(b, e.Key, sealed)
		}
		if err != nil {
			f.outage.note(err)
			f.reportValue(e, "%w", err)
			return cmp.Or(f.outage.err, f.advance(e.Bytes))
		}
		advance := f.advanceSlowly
		if b == format.BucketMeta { // every reader needs the State, which must be read before the view ends
			advance = f.advance
		}
		if err := advance(int64(len(value))); err != nil {
			return err
		}
		return visit(e, value)
	})
}

// tree returns the bucket that an element holds.
func (f *Folder) tree(e *pages.Element) (pages.Tree, bool) {
	tree, err := e.Tree()
	if err != nil {
		f.reportValue(e, "bucket %q: %v", e.Key, err)
	}
	return tree, err == nil
}

// reportValue reports damage in a value. The damage may also be in the value's entry in the page.
func (f *Folder) reportValue(e *pages.Element, format string, args ...any) {
	err := fmt.Errorf(format, args...)
	x := Finding{File: f.path(datadir.Database), Offset: e.At, Detail: fmt.Sprintf("%v (its entry in the page's table is at offset %d)", err, e.Entry)}
	if in, ok := errors.AsType[*storage.SegmentError](err); ok {
		x.kind = kindReference
		x.segment = in.Path
	}
	f.report(x)
}

// storeLog returns the log that values of the database refer to.
func (f *Folder) storeLog() storage.Log { return storage.Log{FS: regularFiles{}, Dir: f.dir} }

// Piece returns the damage that makes a piece of an image unreadable, in
// the piece itself or on the path to it. The caller must know that the
// piece is unreadable. If no damage is found, it returns the zero Finding.
func (f *Folder) Piece(generation, number uint32) (damage Finding, err error) {
	return f.damageOf(format.BucketImages, format.PieceKey(generation, number))
}

// DamagedChunk is like Piece, for a chunk of the list.
func (f *Folder) DamagedChunk(number uint64) (damage Finding, err error) {
	return f.damageOf(format.BucketChunks, format.NumberKey(number))
}

func (f *Folder) damageOf(bucket kv.Bucket, key []byte) (first Finding, err error) {
	defer f.redirect(func(x Finding) { first = cmp.Or(first, x) })()
	err = f.read(func() error {
		first = Finding{}
		return f.values(bucket, key, func(s stored) error {
			if bytes.Equal(s.key, key) {
				f.reportDatabase(s.at, "it cannot be decoded")
			}
			return errEnough
		})
	})
	if err != nil {
		return Finding{}, err
	}
	return first, nil
}
