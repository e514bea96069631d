package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/klauspost/compress/zstd"

	"paxos/list"
	"paxos/storage"
)

// Reader reads a backup: first the header and the head, then the pieces of an image if there is
// one, the chunks, and the end. Errors wrap ErrCorrupt, or come from the underlying reader.
type Reader struct {
	header Header
	head   []byte

	in     io.Reader
	whole  hash.Hash     // of everything before the current frame
	sum    uint32        // of the previous frame
	offset int64         // of the current frame
	pieces storage.Image // sum of the pieces read so far
	next   uint64        // chunk
	raw    []byte        // decoded piece or chunk, only for checking
}

// NewReader reads and checks the header, the head and the description of the image.
func NewReader(in io.Reader) (*Reader, error) {
	r := &Reader{in: in, whole: sha256.New()}
	b := make([]byte, headerBytes)
	if err := r.read(b); err != nil {
		return nil, err
	}
	var version uint32
	var err error
	if r.header, version, err = decodeHeader(b); err != nil {
		return nil, r.corrupt("%v", err)
	}
	r.sum = binary.LittleEndian.Uint32(b[headerBytes-sumBytes:])
	r.advance(b)
	f, err := r.frame(kindHead, 0, maxHead)
	if err != nil {
		return nil, err
	}
	if r.head, err = r.decodeHead(f.payload); err != nil {
		return nil, err
	}
	r.advance(f.bytes)
	if version == imageVersion {
		err = r.readImage()
	}
	r.next = r.header.First()
	return r, err
}

// readImage reads the description of the image.
func (r *Reader) readImage() error {
	f, err := r.frame(kindImage, 0, imageBytes)
	if err != nil {
		return err
	}
	if r.header.Image, err = decodeImage(f.payload); err != nil {
		return r.corrupt("%v", err)
	}
	r.advance(f.bytes)
	return nil
}

// NextPiece returns the next piece of the image after checking it. After the last one it
// returns io.EOF, or an error if the pieces are not those that the image was made with. A
// piece stays valid after the next call.
func (r *Reader) NextPiece() (p storage.Piece, err error) {
	image, n := r.header.Image, r.pieces.Pieces
	if n == image.Pieces {
		if !r.pieces.SamePieces(image) {
			return p, r.corrupt("image checksum mismatch")
		}
		return p, io.EOF
	}
	f, err := r.frame(kindPiece, uint64(n), maxPiece)
	if err != nil {
		return p, err
	}
	if r.raw, err = list.DecodePiece(r.raw[:0], f.payload); err != nil {
		return p, r.corrupt("piece %d of the image: %v", n, err)
	}
	p = storage.Piece{Number: n, Data: f.payload, Bytes: len(r.raw)}
	r.pieces.Add(p)
	r.advance(f.bytes)
	return p, nil
}

// passImage skips the remaining pieces of the image.
func (r *Reader) passImage() error {
	for {
		if _, err := r.NextPiece(); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// Header returns the header of the backup, which agrees with the head.
func (r *Reader) Header() Header { return r.header }

// Head returns the head of the list, as package list encodes it.
func (r *Reader) Head() []byte { return r.head }

// Next returns the next chunk as the list encodes it, after checking it down to its entries. After
// the last one it returns io.EOF. The chunk is valid until the next call. The first chunk is number
// Header.First. Next skips the pieces that were not read.
func (r *Reader) Next() ([]byte, error) {
	if err := r.passImage(); err != nil {
		return nil, err
	}
	if r.next == r.header.Chunks {
		return nil, io.EOF
	}
	f, err := r.frame(kindChunk, r.next, maxChunk)
	if err != nil {
		return nil, err
	}
	if r.raw, err = list.DecodeChunk(r.raw[:0], f.payload); err != nil {
		return nil, r.corrupt("chunk %d: %v", r.next, err)
	}
	r.next++
	r.advance(f.bytes)
	return f.payload, nil
}

// End must be called after the last chunk. It returns an error if the file is
// incomplete, or if anything follows its end.
func (r *Reader) End() error {
	want := r.whole.Sum(nil)
	f, err := r.frame(kindEnd, r.header.Chunks, sha256.Size)
	if err != nil {
		return err
	}
	if !bytes.Equal(f.payload, want) {
		return r.corrupt("SHA-256 mismatch")
	}
	r.advance(f.bytes)
	if n, err := io.ReadFull(r.in, make([]byte, 1)); n > 0 {
		return r.corrupt("unexpected data after the end")
	} else if err != io.EOF {
		return fmt.Errorf("read after the end of the backup: %w", err)
	}
	return nil
}

// Verify reads and checks a complete backup.
func Verify(in io.Reader) (Header, error) {
	r, err := NewReader(in)
	if err != nil {
		return Header{}, err
	}
	for err == nil {
		_, err = r.Next()
	}
	if err != io.EOF {
		return r.header, err
	}
	return r.header, r.End()
}

// frame is a checked frame: its payload, and all its bytes.
type frame struct{ payload, bytes []byte }

// frame reads the next frame, which must have the given kind and number.
func (r *Reader) frame(kind uint32, number uint64, limit int) (f frame, err error) {
	b := make([]byte, frameBytes)
	if err := r.read(b); err != nil {
		return f, err
	}
	n := int(binary.LittleEndian.Uint32(b[4:]))
	switch {
	case binary.LittleEndian.Uint32(b) != kind, binary.LittleEndian.Uint64(b[8:]) != number:
		return f, r.corrupt("unexpected frame: kind %d, number %d; want kind %d, number %d",
			binary.LittleEndian.Uint32(b), binary.LittleEndian.Uint64(b[8:]), kind, number)
	case n > limit:
		return f, r.corrupt("invalid frame size: %d bytes", n)
	}
	if b, err = r.readMore(b, n+sumBytes); err != nil {
		return f, err
	}
	sum := checksum(r.sum, b[:frameBytes+n])
	if sum != binary.LittleEndian.Uint32(b[frameBytes+n:]) {
		return f, r.corrupt("frame checksum mismatch")
	}
	r.sum = sum
	return frame{b[frameBytes : frameBytes+n], b}, nil
}

// readMore reads n bytes and appends them to b. It allocates memory only for bytes
// that arrive, because n may be wrong.
func (r *Reader) readMore(b []byte, n int) ([]byte, error) {
	for n > 0 {
		step := min(n, 1<<20)
		at := len(b)
		b = append(b, make([]byte, step)...)
		if err := r.read(b[at:]); err != nil {
			return nil, err
		}
		n -= step
	}
	return b, nil
}

func (r *Reader) read(b []byte) error {
	_, err := io.ReadFull(r.in, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return r.corrupt("unexpected end of file")
	}
	if err != nil {
		return fmt.Errorf("read the backup: %w", err)
	}
	return nil
}

// advance adds checked bytes to the hash and the offset.
func (r *Reader) advance(b []byte) {
	r.whole.Write(b)
	r.offset += int64(len(b))
}

func (r *Reader) corrupt(format string, args ...any) error {
	return fmt.Errorf("%w at offset %d: %s", ErrCorrupt, r.offset, fmt.Sprintf(format, args...))
}

// decodeHead decompresses the head and compares it with the header.
func (r *Reader) decodeHead(payload []byte) ([]byte, error) {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxHead), zstd.WithDecodeAllCapLimit(false))
	if err != nil {
		panic(fmt.Sprintf("backup: zstd options are valid: %v", err))
	}
	defer d.Close()
	head, err := d.DecodeAll(payload, nil)
	if err != nil {
		return nil, r.corrupt("head: %v", err)
	}
	state, err := list.RestoreState(head, list.Options{})
	if err != nil {
		return nil, r.corrupt("head: %v", err)
	}
	if state.Applied() != r.header.Applied || state.Length() != r.header.Length {
		return nil, r.corrupt("the head has instance %s and %d entries, but the header has %s and %d",
			state.Applied(), state.Length(), r.header.Applied, r.header.Length)
	}
	r.header.Fragments = state.Length() - state.Values()
	return head, nil
}
