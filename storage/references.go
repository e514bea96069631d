package storage

import (
	"cmp"
	"encoding/binary"
	"slices"

	"paxos/internal/folder/format"
	"paxos/storage/kv"
)

// references counts the chunks that refer to the log, by the first segment that each needs, in
// ascending order. It mirrors format.BucketInLog, but its size does not depend on the number of chunks.
//
// It changes within transactions. If one fails, the store ends, and no segment is dropped any more.
type references []segmentChunks

type segmentChunks struct {
	segment uint64
	chunks  int
}

// add changes the count of a segment by n.
func (r *references) add(segment uint64, n int) {
	i, found := slices.BinarySearchFunc(*r, segment, func(s segmentChunks, id uint64) int { return cmp.Compare(s.segment, id) })
	if !found {
		*r = slices.Insert(*r, i, segmentChunks{segment: segment})
	}
	if (*r)[i].chunks += n; (*r)[i].chunks == 0 {
		*r = slices.Delete(*r, i, i+1)
	}
}

// firstSegment returns the first segment that a chunk needs, or most if that is lower.
func (r references) firstSegment(most uint64) uint64 {
	if len(r) == 0 {
		return most
	}
	return min(most, r[0].segment)
}

// countBefore returns how many chunks need a segment before limit, but no more than most.
func (r references) countBefore(limit uint64, most int) (n int) {
	for _, s := range r {
		if s.segment >= limit || n == most {
			break
		}
		n = min(n+s.chunks, most)
	}
	return n
}

// putChunk stores a chunk that refers to the log.
func (r *references) putChunk(tx kv.Tx, key []byte, v *InLog) error {
	r.add(v.first(), 1)
	if err := put(tx, format.BucketInLog, key, binary.AppendUvarint(nil, v.first())); err != nil {
		return err
	}
	return putInLog(tx, format.BucketChunks, key, v)
}

// drop records that a chunk no longer refers to the log, and reports whether it did. The
// caller replaces or deletes the chunk in the same transaction.
func (r *references) drop(tx kv.Tx, files *storeFiles, key []byte) (referred bool, err error) {
	sealed := tx.Get(format.BucketInLog, key)
	if sealed == nil {
		return false, nil
	}
	_, segment, err := files.decodeReference(key, sealed)
	if err != nil {
		return false, err
	}
	r.add(segment, -1)
	return true, tx.Delete(format.BucketInLog, key)
}

// eachReference calls do for the chunks that refer to the log, in ascending order.
func (f *storeFiles) eachReference(tx kv.Tx, do func(chunk, segment uint64) error) error {
	return tx.Each(format.BucketInLog, nil, func(key, sealed []byte) error {
		chunk, segment, err := f.decodeReference(key, sealed)
		if err != nil {
			return err
		}
		return do(chunk, segment)
	})
}

// decodeReference checks and decodes an item of format.BucketInLog.
func (f *storeFiles) decodeReference(key, sealed []byte) (chunk, segment uint64, err error) {
	value, err := f.unseal(format.BucketInLog, key, sealed)
	if err != nil {
		return 0, 0, err
	}
	chunk, err = format.DecodeNumberKey(key)
	segment, n := binary.Uvarint(value)
	if err != nil || n != len(value) || segment == 0 {
		return 0, 0, f.damaged("chunk %x refers to a segment %x of the log", key, value)
	}
	return chunk, segment, nil
}
