package storage

import (
	"encoding/binary"
	"fmt"

	"paxos/internal/base/crc"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/wal"
)

// A value is written to disk once, as part of a vote in the log. Chunks and the
// head in the database refer to it:
//
//	bytes before · references into the log · bytes after
//
// Invariants, including after a crash at any step:
//
//  1. A reference is to durable bytes that were compared with the expected ones.
//  2. A segment is dropped only after a durable transaction removed the last
//     reference to it from the database.

// InLog is a value that is stored mostly as references into the log.
type InLog struct {
	Before, After []byte
	refs          []ref
	entries       []protocol.Extract // what refs refer to; set only by Find
}

// maxRefs limits the references of an InLog, and with them the memory for reading it. A chunk or
// the head has no more entries than that, and each reference covers at least one.
const maxRefs = protocol.ChunkEntries

// ref refers to consecutive bytes in a segment of the log.
type ref struct {
	segment uint64
	offset  int64
	bytes   int
	sum     uint32 // CRC-32C of these bytes
	partial bool   // they are only a part of the bytes that sum covers, so the reader must check them
}

// end returns the offset after the bytes.
func (r ref) end() int64 { return r.offset + int64(r.bytes) }

// first returns the first segment that v refers to.
func (v *InLog) first() uint64 {
	first := v.refs[0].segment
	for _, r := range v.refs {
		first = min(first, r.segment)
	}
	return first
}

// Extend extends a checksum by the data in the log.
func (v *InLog) Extend(sum uint32) uint32 {
	for _, r := range v.refs {
		sum = crc.Join(sum, r.sum, r.bytes)
	}
	return sum
}

// encode returns the encoding of v in the database: Before and After with their lengths, then the
// references. Numbers are uvarints, except the checksums.
func (v *InLog) encode() []byte {
	b := make([]byte, 0, len(v.Before)+len(v.After)+16*(len(v.refs)+1))
	for _, part := range [][]byte{v.Before, v.After} {
		b = append(binary.AppendUvarint(b, uint64(len(part))), part...)
	}
	for _, r := range v.refs {
		b = binary.AppendUvarint(b, r.segment)
		b = binary.AppendUvarint(b, uint64(r.offset))
		b = binary.AppendUvarint(b, uint64(r.bytes))
		b = binary.LittleEndian.AppendUint32(b, r.sum)
	}
	return b
}

func decodeInLog(b []byte) (v InLog, err error) {
	err = v.decode(b, func(r ref) { v.refs = append(v.refs, r) })
	if err != nil {
		return InLog{}, err
	}
	return v, nil
}

// decode sets Before and After from an encoded InLog, and then passes its references to each.
func (v *InLog) decode(b []byte, each func(ref)) error {
	bad := false
	number := func() uint64 {
		n, w := binary.Uvarint(b)
		bad = bad || w <= 0
		b = b[max(w, 0):]
		return n
	}
	for _, part := range []*[]byte{&v.Before, &v.After} {
		n := number()
		if bad = bad || n > uint64(len(b)); bad {
			break
		}
		*part, b = b[:n:n], b[n:]
	}
	refs := 0
	for ; len(b) > 0 && !bad; refs++ {
		segment, offset, length := number(), number(), number()
		impossible := segment == 0 || offset > wal.MaxSegmentBytes || length == 0 || length > protocol.MaxValue
		if bad = bad || impossible || len(b) < sumBytes || refs == maxRefs; bad {
			break
		}
		each(ref{segment: segment, offset: int64(offset), bytes: int(length), sum: binary.LittleEndian.Uint32(b)})
		b = b[sumBytes:]
	}
	if bad || refs == 0 {
		return fmt.Errorf("%w: references into the log that are malformed", ErrCorrupt)
	}
	return nil
}

// unsealed returns a value without its checksum, or the encoded InLog if inLog is true.
func unsealed(b kv.Bucket, key, sealed []byte) (value []byte, inLog bool, err error) {
	n := len(sealed) - sumBytes
	if n >= 0 {
		value = sealed[:n:n]
		sum := binary.LittleEndian.Uint32(sealed[n:])
		if sum == checksum(b, key, value) {
			return value, false, nil
		}
		if sum == inLogSum(b, key, value) {
			return value, true, nil
		}
	}
	return nil, false, fmt.Errorf("%w: the value of key %q in bucket %s has a wrong checksum", ErrCorrupt, key, b)
}

// putInLog stores a value as references into the log.
func putInLog(tx kv.Tx, b kv.Bucket, key []byte, v *InLog) error {
	value := v.encode()
	return tx.Put(b, key, binary.LittleEndian.AppendUint32(value, inLogSum(b, key, value)))
}

// inLogSum returns the checksum of an encoded InLog. It differs from that of a
// plain value with the same bytes.
func inLogSum(b kv.Bucket, key, value []byte) uint32 { return checksum(b+" in log", key, value) }

// lastReference returns the end of the last bytes in the log that the database refers to, or the
// zero Position if there are none. These bytes are durable (invariant 1). It ignores damaged
// values, which are reported when they are read.
func (r *Reader) lastReference() (last Position, err error) {
	err = r.viewAgain(func(tx kv.Tx) error {
		add := func(b kv.Bucket, key []byte) {
			value, inLog, _ := unsealed(b, key, tx.Get(b, key))
			if !inLog {
				return
			}
			v, _ := decodeInLog(value) // without references after an error
			for _, at := range v.refs {
				if end := (Position{Segment: at.segment, Offset: at.end()}); last.Less(end) {
					last = end
				}
			}
		}
		add(format.BucketMeta, []byte(format.KeyHead))
		return tx.Keys(format.BucketInLog, nil, func(key []byte) error {
			add(format.BucketChunks, key)
			return nil
		})
	})
	return last, err
}
