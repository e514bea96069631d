//go:build !js

package kv

import (
	"errors"
	"reflect"
	"slices"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"paxos/internal/folder/pages"
	"paxos/internal/sys/system"
)

// boltTx implements [Tx] with bbolt. A bucket is created with its first key.
//
// A large value is stored in a bucket of its own, under pages.LargeKey. When a key is added to a
// leaf, bbolt rewrites the leaf with up to four values in it: chunks of 1 MiB were written three
// to four times. So leaves hold only the keys of large values.
type boltTx struct {
	tx        *bbolt.Tx
	file      *boltFile // reads the same pages without bbolt
	db        *boltDB
	created   map[string]bool   // buckets of large values created by this transaction
	last      *boltLeafPosition // the last leaf that around checked
	lastLarge *[]byte           // the last large value that was returned
}

func (d *boltDB) transaction(tx *bbolt.Tx) boltTx {
	if tx.Writable() {
		d.unmap(tx)
	}
	file := &boltFile{file: d.reader, pages: uint64(tx.Size()) / boltPageBytes}
	return boltTx{tx: tx, db: d, file: file, created: map[string]bool{}, last: &boltLeafPosition{}, lastLarge: new([]byte)}
}

// largeValue is the size, in bytes, from which a value is stored in a bucket of its own.
const largeValue = 16 << 10

var largeKey = []byte(pages.LargeKey)

func (t boltTx) Get(b Bucket, key []byte) []byte {
	bucket := t.tx.Bucket([]byte(b))
	if bucket == nil {
		return nil
	}
	t.file.descend(uint64(bucket.Root()), key, false)
	if value := bucket.Get(key); value != nil {
		return value
	}
	return t.getLarge(b, bucket, key)
}

// getLarge returns the large value of a key, or nil if there is none.
func (t boltTx) getLarge(b Bucket, bucket *bbolt.Bucket, key []byte) []byte {
	if own := t.large(b, bucket, key); own != nil {
		*t.lastLarge = own.Get(largeKey)
		return *t.lastLarge
	}
	return nil
}

func (t boltTx) appendPart(dst, part []byte) ([]byte, error) {
	offset := uint64(reflect.ValueOf(part).Pointer() - t.db.db.Info().Data)
	if offset >= uint64(t.tx.Size()) { // it is not in the map: bbolt copies a small bucket that is not aligned
		return append(dst, part...), nil
	}
	dst = slices.Grow(dst, len(part))
	// The kernel's read-ahead can take megabytes for each reader, and a checkpoint's reads would wait behind all of
	// them. So it is on only for a read to the end of a value: such readers are few, and go through the values in order.
	if endsValue := len(part) == cap(part); endsValue {
		system.EnableReadAhead(t.db.file.Fd())
		defer system.DisableReadAhead(t.db.file.Fd())
	}
	n, err := t.db.reader.ReadAt(dst[len(dst):][:len(part)], int64(offset))
	return dst[:len(dst)+n], err
}

// large returns the bucket of a key's large value, or nil if there is none. It checks a bucket
// read from the file before bbolt enters it: if damage leads back into a tree, bbolt recurses
// until the stack overflows. Like bbolt, it panics on damage; boltDB.guard recovers.
func (t boltTx) large(b Bucket, bucket *bbolt.Bucket, key []byte) *bbolt.Bucket {
	own := bucket.Bucket(key)
	if own == nil || t.created[createdKey(b, key)] {
		return own
	}
	t.file.largeValue(uint64(own.Root()))
	return own
}

func createdKey(b Bucket, key []byte) string { return string(b) + "/" + string(key) }

func (t boltTx) Each(b Bucket, from []byte, do func(key, value []byte) error) error {
	return t.walk(b, from, func(bucket *bbolt.Bucket, key, value []byte) error {
		if value == nil {
			value = t.getLarge(b, bucket, key)
		}
		return do(key, value)
	})
}

func (t boltTx) Keys(b Bucket, from []byte, do func(key []byte) error) error {
	return t.walk(b, from, func(_ *bbolt.Bucket, key, _ []byte) error { return do(key) })
}

// walk calls do for every key, starting at from. value is nil if it is large.
func (t boltTx) walk(b Bucket, from []byte, do func(bucket *bbolt.Bucket, key, value []byte) error) error {
	bucket := t.tx.Bucket([]byte(b))
	if bucket == nil {
		return nil
	}
	t.checkPath(bucket, from)
	cursor := bucket.Cursor()
	for key, value := cursor.Seek(from); key != nil; key, value = cursor.Next() {
		t.checkPath(bucket, key) // before the cursor moves to the next leaf, which it does not check
		if err := do(bucket, key, value); err != nil {
			return err
		}
	}
	return nil
}

func (t boltTx) Put(b Bucket, key, value []byte) error {
	bucket, err := t.tx.CreateBucketIfNotExists([]byte(b))
	if err != nil {
		return err
	}
	bucket.FillPercent = 1 // keys are inserted in ascending order
	t.checkPath(bucket, key)
	if len(value) >= largeValue {
		return t.putLarge(b, bucket, key, value)
	}
	err = bucket.Put(key, value)
	if errors.Is(err, bolterrors.ErrIncompatibleValue) { // the old value is large
		if err = t.deleteLarge(b, bucket, key); err == nil {
			err = bucket.Put(key, value)
		}
	}
	return err
}

func (t boltTx) putLarge(b Bucket, bucket *bbolt.Bucket, key, value []byte) error {
	own := t.large(b, bucket, key)
	if own == nil {
		if err := bucket.Delete(key); err != nil { // the old value may be small
			return err
		}
		var err error
		if own, err = bucket.CreateBucket(key); err != nil {
			return err
		}
		t.created[createdKey(b, key)] = true
	}
	return own.Put(largeKey, value)
}

func (t boltTx) deleteLarge(b Bucket, bucket *bbolt.Bucket, key []byte) error {
	t.large(b, bucket, key) // check the bucket: bbolt enters it
	t.db.unmap(t.tx)        // a deletion reads a page through the memory map
	return bucket.DeleteBucket(key)
}

func (t boltTx) Delete(b Bucket, key []byte) error {
	bucket := t.tx.Bucket([]byte(b))
	if bucket == nil {
		return nil
	}
	t.checkPath(bucket, key)
	err := bucket.Delete(key)
	if errors.Is(err, bolterrors.ErrIncompatibleValue) {
		return t.deleteLarge(b, bucket, key)
	}
	return err
}

func (t boltTx) Clear(b Bucket) error {
	err := t.walk(b, nil, func(bucket *bbolt.Bucket, key, value []byte) error {
		if value == nil {
			t.large(b, bucket, key) // check the bucket: bbolt enters it
		}
		return nil
	})
	if err == nil {
		err = t.tx.DeleteBucket([]byte(b))
	}
	if errors.Is(err, bolterrors.ErrBucketNotFound) {
		return nil
	}
	return err
}
