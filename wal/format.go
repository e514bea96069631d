package wal

import (
	"encoding/binary"

	"paxos/internal/base/crc"
)

// Sizes and limits of the format; docs/internals/wal.md specifies the layout.
const (
	// MaxRecordBytes is the maximum size of a record's payload. It bounds the
	// memory needed to read a damaged log.
	MaxRecordBytes = 1 << 20
	// MaxType is the highest type of a record; the lowest is 1. Zero marks unwritten space, and
	// higher types are reserved for the log.
	MaxType = 0xEF

	frameHeaderBytes   = 8
	frameAlignment     = 8
	markerPayloadBytes = 24
	markerBytes        = frameHeaderBytes + markerPayloadBytes

	typeCommit = 0xFF // closes a batch
	typeClose  = 0xFE // a batch without records: the log was closed cleanly
)

var order = binary.LittleEndian

// frameBytes returns the size of a frame for a payload of the given size.
func frameBytes(payload int) int {
	return (frameHeaderBytes + payload + frameAlignment - 1) &^ (frameAlignment - 1)
}

// frameWord returns the second word of a frame's header: type and payload length.
func frameWord(typ uint8, payload int) uint32 { return uint32(payload)<<8 | uint32(typ) }

// splitWord is the inverse of frameWord.
func splitWord(word uint32) (typ uint8, payload int) { return uint8(word), int(word >> 8) }

// frameCRC returns the checksum of a frame: its type, length, payload and padding.
func frameCRC(frame []byte) uint32 { return crc.Of(frame[4:]) }

// positionMask returns the mask for the checksum of a frame. It makes the frame valid only in the
// log, segment and offset where it was written, so remnants in a recycled file and misplaced
// frames are invalid. At the same offset of two segments, and at two offsets of one segment, the
// masks always differ, because each step below is a bijection of 32 bits.
func positionMask(logID, segment uint64, offset int64) uint32 {
	x := uint32(segment) ^ uint32(offset/frameAlignment)*0x9E3779B1
	x ^= uint32(logID) ^ uint32(logID>>32)*0x85EBCA6B ^ uint32(segment>>32)
	x ^= x >> 16
	x *= 0x85EBCA6B
	x ^= x >> 13
	x *= 0xC2B2AE35
	return x ^ x>>16
}

// marker is the payload of the frame that ends a batch.
type marker struct {
	seq     uint64 // batch number, consecutive from 1
	bytes   uint32 // size of the batch's records, which directly precede the marker
	records uint32
	sum     uint32 // CRC-32C of the records' headers (with unmasked checksums), in order
}

func (m marker) appendTo(buf []byte, typ uint8) []byte {
	buf = order.AppendUint32(buf, 0) // checksum; Batch.seal sets it
	buf = order.AppendUint32(buf, frameWord(typ, markerPayloadBytes))
	buf = order.AppendUint64(buf, m.seq)
	buf = order.AppendUint32(buf, m.bytes)
	buf = order.AppendUint32(buf, m.records)
	buf = order.AppendUint32(buf, m.sum)
	return order.AppendUint32(buf, 0)
}

func decodeMarker(payload []byte) marker {
	return marker{
		seq:     order.Uint64(payload),
		bytes:   order.Uint32(payload[8:]),
		records: order.Uint32(payload[12:]),
		sum:     order.Uint32(payload[16:]),
	}
}
