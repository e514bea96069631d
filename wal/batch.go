package wal

import (
	"fmt"

	"paxos/internal/base/crc"
	"paxos/internal/base/scratch"
)

// Batch collects records that become durable together. The zero value is an empty batch. Reset
// keeps the memory, so a batch in steady use does not allocate; memory beyond the usual need is
// released. A Batch must not be used concurrently.
type Batch struct {
	keeper      scratch.Keeper
	buf         []byte // frames without the shared parts; their checksums are not masked yet
	shared      []sharedPart
	sharedBytes int
	parts       [][]byte // the result of seal
	records     int
	last        int    // offset of the last record's payload
	partSum     uint32 // checksum of the last part of that payload
	sum         uint32 // see marker.sum
	err         error  // returned by Commit
	sealed      bool   // written to disk; only Reset makes it usable again
}

// sharedPart is a part of a payload that stays in the caller's memory until it is written.
type sharedPart struct {
	frame, at int // offsets in Batch.buf: of its frame, and where it belongs
	data      []byte
}

// Add appends one record. Its payload is the concatenation of parts, which are copied. Add
// panics if typ is not in [1, MaxType]. A payload larger than MaxRecordBytes is not added,
// and Commit returns ErrTooLarge.
func (b *Batch) Add(typ uint8, parts ...[]byte) { b.add(typ, parts, false) }

// AddShared is Add with two parts, but does not copy the second one.
// The caller must not modify that part before Reset.
func (b *Batch) AddShared(typ uint8, head, shared []byte) { b.add(typ, [][]byte{head, shared}, true) }

func (b *Batch) add(typ uint8, parts [][]byte, shareLast bool) {
	if typ == 0 || typ > MaxType {
		panic(fmt.Sprintf("wal: record of the reserved type %d", typ))
	}
	payload := 0
	for _, part := range parts {
		payload += len(part)
	}
	if payload > MaxRecordBytes {
		b.err = fmt.Errorf("%w: record of %d bytes, the limit is %d", ErrTooLarge, payload, MaxRecordBytes)
		return
	}
	start := len(b.buf)
	b.last = b.Bytes() + frameHeaderBytes
	b.buf = order.AppendUint32(b.buf, 0)
	b.buf = order.AppendUint32(b.buf, frameWord(typ, payload))
	sum := crc.Of(b.buf[start+4:])
	for i, part := range parts {
		if shareLast && i == len(parts)-1 {
			b.shared = append(b.shared, sharedPart{start, len(b.buf), part})
			b.sharedBytes += len(part)
		} else {
			b.buf = append(b.buf, part...)
		}
		b.partSum = crc.Of(part)
		sum = crc.Join(sum, b.partSum, len(part))
	}
	end := len(b.buf)
	for b.Bytes()%frameAlignment != 0 {
		b.buf = append(b.buf, 0)
	}
	order.PutUint32(b.buf[start:], crc.Extend(sum, b.buf[end:]))
	b.sum = crc.Extend(b.sum, b.buf[start:start+frameHeaderBytes])
	b.records++
}

// Len returns the number of records.
func (b *Batch) Len() int { return b.records }

// Payload returns the offset of the last record's payload, in bytes from the start of the batch.
func (b *Batch) Payload() int { return b.last }

// PartSum returns the CRC-32C of the last part of the last record's payload.
func (b *Batch) PartSum() uint32 { return b.partSum }

// Bytes returns the size of the records in the log; see Log.MaxBatchBytes.
func (b *Batch) Bytes() int { return len(b.buf) + b.sharedBytes }

// Reset empties the batch.
func (b *Batch) Reset() {
	empty := b.keeper.Recycle(b.buf)
	clear(b.shared) // release the callers' memory
	clear(b.parts)
	*b = Batch{keeper: b.keeper, buf: empty, shared: b.shared[:0], parts: b.parts[:0]}
}

// seal appends a marker of type typ and masks the checksums, which makes the frames valid at
// this position of the log only. It returns the frames as consecutive parts.
func (b *Batch) seal(typ uint8, seq uint64, logID uint64, at Position) [][]byte {
	m := marker{seq: seq, bytes: uint32(b.Bytes()), records: uint32(b.records), sum: b.sum}
	start := len(b.buf)
	b.buf = m.appendTo(b.buf, typ)
	order.PutUint32(b.buf[start:], frameCRC(b.buf[start:]))
	shared, taken := b.shared, 0 // b.parts holds b.buf up to taken
	for off := 0; off < len(b.buf); {
		frame := b.buf[off:]
		order.PutUint32(frame, order.Uint32(frame)^positionMask(logID, at.Segment, at.Offset))
		size := frameBytes(int(order.Uint32(frame[4:]) >> 8))
		at.Offset += int64(size)
		if len(shared) > 0 && shared[0].frame == off {
			s := shared[0]
			b.parts = append(b.parts, b.buf[taken:s.at], s.data)
			shared, taken, size = shared[1:], s.at, size-len(s.data)
		}
		off += size
	}
	b.parts, b.sealed = append(b.parts, b.buf[taken:]), true
	return b.parts
}
