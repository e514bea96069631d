package wal

import (
	"fmt"
	"slices"
)

// blockBytes is the size of reads, and of writes that fill a file with zeros.
const blockBytes = 256 << 10

// reader reads the frames of one segment through a buffer of blockBytes, which grows
// to hold a larger frame or batch. Returned data is valid until the next call.
type reader struct {
	*segment
	buf   []byte
	start int64  // offset of buf in the file
	heads []byte // scratch memory of batch
}

// reset switches the reader to another segment and keeps its memory.
func (r *reader) reset(s *segment) { *r = reader{segment: s, buf: r.buf[:0], heads: r.heads} }

// window returns the buffered bytes from off on, at least n. off+n must be within the segment.
// Bytes from off on that are already in the buffer are not read again.
func (r *reader) window(off int64, n int) ([]byte, error) {
	var kept []byte
	if off >= r.start && off <= r.start+int64(len(r.buf)) {
		kept = r.buf[off-r.start:]
	}
	if len(kept) >= n {
		return kept, nil
	}
	want := blockBytes
	if n > want { // the rest of a large batch must not be read frame by frame
		want += n
		if want > cap(r.buf) { // and its buffer doubles
			r.buf = make([]byte, 0, max(want, min(2*cap(r.buf), int(r.size-off))))
		}
	}
	want = max(n, int(min(int64(want), r.dataEnd()-off))) // a hole is read only on request
	r.buf, r.start = slices.Grow(append(r.buf[:0], kept...), want-len(kept))[:want], off
	next := off + int64(len(kept))
	if err := r.read(r.buf[len(kept):], next); err != nil {
		r.buf = r.buf[:0]
		return nil, fmt.Errorf("wal: read %s at %d: %w", r.path, next, err)
	}
	return r.buf, nil
}

// frame is a frame, or the reason why there is none at off.
type frame struct {
	off     int64
	bytes   int64
	typ     uint8
	payload []byte
	crc     uint32 // unmasked
	fault   string // "" for a valid frame
	empty   bool   // off is at zeros or at the end of the segment: nothing was written
	damage  error  // if it touches a block that cannot be read
}

func (f *frame) valid() bool { return f.fault == "" }

// frame reads the frame at off.
func (r *reader) frame(off int64) (f frame, err error) {
	err = r.readFrame(&f, off, off)
	return f, err
}

// readFrame reads the frame at off into f. The bytes from keep to off stay in the buffer.
func (r *reader) readFrame(f *frame, keep, off int64) error {
	*f = frame{off: off}
	before := int(off - keep)
	if off+frameHeaderBytes > r.size {
		f.fault, f.empty = "the segment ends", true
		return nil
	}
	data, err := r.window(keep, before+frameHeaderBytes)
	if err != nil {
		return err
	}
	if f.damage = r.checkReadable(off, frameHeaderBytes); f.damage != nil {
		f.fault = faultUnreadable
		return nil
	}
	head := data[before:]
	typ, payload := splitWord(order.Uint32(head[4:]))
	f.typ, f.bytes = typ, int64(frameBytes(payload))
	marks := f.typ == typeCommit || f.typ == typeClose
	switch { // the length is checked before the payload is read
	case order.Uint64(head) == 0:
		f.fault, f.empty = "nothing was written here", true
	case f.typ == 0 || f.typ > MaxType && !marks:
		f.fault = fmt.Sprintf("frame of the impossible type %d", f.typ)
	case payload > MaxRecordBytes || marks && payload != markerPayloadBytes:
		f.fault = fmt.Sprintf("frame of type %d with the impossible length %d", f.typ, payload)
	case f.off+f.bytes > r.size:
		f.fault = fmt.Sprintf("frame of %d bytes goes beyond the end of the segment", f.bytes)
	}
	if f.fault != "" {
		return nil
	}
	if end := before + int(f.bytes); end > len(data) {
		if data, err = r.window(keep, end); err != nil {
			return err
		}
	}
	if f.damage = r.checkReadable(off, f.bytes); f.damage != nil {
		f.fault = faultUnreadable
		return nil
	}
	all := data[before:][:f.bytes]
	f.payload = all[frameHeaderBytes : frameHeaderBytes+payload]
	f.crc = order.Uint32(all) ^ positionMask(r.logID, r.id, off)
	if f.crc != frameCRC(all) {
		f.fault = "frame with a wrong checksum"
	}
	return nil
}
