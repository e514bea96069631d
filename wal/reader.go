package wal

import "fmt"

// blockBytes is the size of reads, and of writes that fill a file with zeros.
const blockBytes = 256 << 10

// reader reads the frames of one segment through a buffer of blockBytes, or of one frame if that
// is larger. Returned data is valid until the next call.
type reader struct {
	*segment
	buf   []byte
	start int64                  // offset of buf in the file
	head  [frameHeaderBytes]byte // scratch memory of batch
}

// reset switches the reader to another segment and keeps its buffer.
func (r *reader) reset(s *segment) { *r = reader{segment: s, buf: r.buf[:0]} }

// window returns the buffered bytes from off on, at least n. off+n must be within the segment.
func (r *reader) window(off int64, n int) ([]byte, error) {
	if off >= r.start && off+int64(n) <= r.start+int64(len(r.buf)) {
		return r.buf[off-r.start:], nil
	}
	want := int(min(int64(max(n, blockBytes)), r.size-off))
	if cap(r.buf) < want {
		r.buf = make([]byte, want)
	}
	r.buf, r.start = r.buf[:want], off
	if err := r.read(r.buf, off); err != nil {
		r.buf = r.buf[:0]
		return nil, fmt.Errorf("wal: read %s at %d: %w", r.path, off, err)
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

func (f frame) valid() bool { return f.fault == "" }

// frame reads the frame at off.
func (r *reader) frame(off int64) (frame, error) {
	f := frame{off: off}
	if off+frameHeaderBytes > r.size {
		f.fault, f.empty = "the segment ends", true
		return f, nil
	}
	head, err := r.window(off, frameHeaderBytes)
	if err != nil {
		return f, err
	}
	if f.damage = r.checkReadable(off, frameHeaderBytes); f.damage != nil {
		f.fault = faultUnreadable
		return f, nil
	}
	word := order.Uint32(head[4:])
	payload := int(word >> 8)
	f.typ, f.bytes = uint8(word), int64(frameBytes(payload))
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
		return f, nil
	}
	all, err := r.window(off, int(f.bytes))
	if err != nil {
		return f, err
	}
	if f.damage = r.checkReadable(off, f.bytes); f.damage != nil {
		f.fault = faultUnreadable
		return f, nil
	}
	all = all[:f.bytes]
	f.payload = all[frameHeaderBytes : frameHeaderBytes+payload]
	f.crc = order.Uint32(all) ^ positionMask(r.logID, r.id, off)
	if f.crc != frameCRC(all) {
		f.fault = "frame with a wrong checksum"
	}
	return f, nil
}
