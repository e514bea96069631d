package wal

import (
	"bytes"
	"fmt"

	"paxos/internal/base/crc"
)

// batch is a complete, valid batch.
type batch struct {
	seq        uint64
	start, end int64 // of its frames, including the marker
	records    int
	closes     bool // the marker is that of a clean close
}

// batchEnd describes where a batch was expected and why none was found.
type batchEnd struct {
	off     int64 // of the first missing or invalid frame
	fault   string
	partial bool  // valid frames of the batch precede off
	nonzero bool  // the bytes at off are not zero: a torn batch, damage, or an earlier use of the file
	damage  error // if the frame at off touches a block that cannot be read
}

// batch reads batch seq at start, or returns a stop if it is not there. A seq
// of 0 accepts any batch. The frames that it has verified are all in the buffer afterwards.
func (r *reader) batch(start int64, seq uint64) (batch, *batchEnd, error) {
	b := batch{start: start, end: start}
	r.heads = r.heads[:0]
	var f frame
	for {
		if err := r.readFrame(&f, start, b.end); err != nil {
			return b, nil, err
		}
		if !f.valid() {
			return b, &batchEnd{off: f.off, fault: f.fault, partial: f.off > start, nonzero: !f.empty, damage: f.damage}, nil
		}
		b.end += f.bytes
		if f.typ > MaxType {
			b.closes = f.typ == typeClose
			if b.seq = seq; seq == 0 {
				b.seq = decodeMarker(f.payload).seq
			}
			got, want := decodeMarker(f.payload), marker{seq: b.seq, bytes: uint32(f.off - start), records: uint32(b.records), sum: crc.Of(r.heads)}
			if got == want && b.closes == (b.records == 0) {
				return b, nil, nil
			}
			fault := "batch that does not agree with its commit frame"
			if got.seq != want.seq {
				fault = fmt.Sprintf("batch %d where batch %d belongs", got.seq, want.seq)
			}
			return b, &batchEnd{off: f.off, fault: fault, partial: true, nonzero: true}, nil
		}
		b.records++
		r.heads = order.AppendUint32(order.AppendUint32(r.heads, f.crc), frameWord(f.typ, len(f.payload))) // as in Batch.Add
	}
}

// markerAt reads the marker at off. ok is false if there is no valid one.
func (r *reader) markerAt(off int64) (m marker, closes, ok bool, err error) {
	if off < headerBytes || off%frameAlignment != 0 || off+markerBytes > r.size {
		return marker{}, false, false, nil
	}
	f, err := r.frame(off)
	if err != nil || !f.valid() || f.typ <= MaxType {
		return marker{}, false, false, err
	}
	return decodeMarker(f.payload), f.typ == typeClose, true, nil
}

// findMarker returns the first valid marker at or after off that satisfies wanted.
func (r *reader) findMarker(off int64, wanted func(marker) bool) (at int64, m marker, ok bool, err error) {
	commit, closing := frameWord(typeCommit, markerPayloadBytes), frameWord(typeClose, markerPayloadBytes)
	for ; off < r.dataEnd() && off+markerBytes <= r.size; off += frameAlignment {
		head, err := r.window(off, frameHeaderBytes)
		if err != nil {
			return 0, marker{}, false, err
		}
		if word := order.Uint32(head[4:]); word != commit && word != closing {
			off += unmarked(head[frameAlignment:])
			continue
		}
		m, _, ok, err := r.markerAt(off)
		if err != nil || ok && wanted(m) {
			return off, m, ok, err
		}
	}
	return 0, marker{}, false, nil
}

// unmarked returns the length of the prefix of data that cannot contain a marker's header, rounded
// down to frameAlignment. Every such header contains the byte markerPayloadBytes.
func unmarked(data []byte) int64 {
	before, _, _ := bytes.Cut(data, []byte{markerPayloadBytes})
	return int64(len(before) &^ (frameAlignment - 1))
}
