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

	"paxos/internal/base/ahead"
	"paxos/internal/base/crc"
	"paxos/internal/base/scratch"
	"paxos/list"
	"paxos/storage"
)

// Reader reads a backup: first the header and the head, then the pieces of an image if there is
// one, the chunks, and the end. Errors wrap ErrCorrupt, or come from the underlying reader.
type Reader struct {
	header Header
	head   []byte

	in     io.Reader
	whole  hash.Hash     // of everything that was read
	sum    uint32        // of the previous frame
	offset int64         // of the current frame, for errors
	end    int64         // of what was read
	pieces storage.Image // sum of the pieces read so far
	next   uint64        // the chunk that Next returns

	checkedPieces, checkedChunks *ahead.Sequence[part]
}

// NewReader reads and checks the header, the head and the description of the image.
func NewReader(in io.Reader) (*Reader, error) {
	r := &Reader{in: in, whole: sha256.New()}
	b, err := r.read(nil, headerBytes)
	if err != nil {
		return nil, err
	}
	var version uint32
	if r.header, version, err = decodeHeader(b); err != nil {
		return nil, r.corrupt("%v", err)
	}
	r.sum = binary.LittleEndian.Uint32(b[headerBytes-sumBytes:])
	payload, err := r.frame(kindHead, 0, maxHead)
	if err != nil {
		return nil, err
	}
	if r.head, err = r.decodeHead(payload); err != nil {
		return nil, err
	}
	r.header.Founding = decodeFounding(payload)
	if version == imageVersion {
		err = r.readImage()
	}
	r.next = r.header.First()
	r.checkedPieces = r.parts(pieceFrames, 0, uint64(r.header.Image.Pieces))
	r.checkedChunks = r.parts(chunkFrames, r.next, r.header.Chunks)
	return r, err
}

// partFrames describes the frames of the pieces, or those of the chunks.
type partFrames struct {
	kind   uint32
	limit  int
	name   string // for errors, with a verb for the number
	decode func(dst, encoded []byte) ([]byte, error)
}

var (
	pieceFrames = partFrames{kind: kindPiece, limit: maxPiece, name: "piece %d of the image", decode: list.DecodePiece}
	chunkFrames = partFrames{kind: kindChunk, limit: maxChunk, name: "chunk %d", decode: list.DecodeChunk}
)

// part is a checked piece or chunk.
type part struct {
	payload  []byte
	rawBytes int
}

// parts returns the parts with the numbers from next to end-1. They are decoded, only for checking, while later ones are read.
func (r *Reader) parts(f partFrames, next, end uint64) *ahead.Sequence[part] {
	return ahead.NewSequence(func() (task ahead.Task[part], err error) {
		if next == end {
			return task, io.EOF
		}
		number := next
		next++
		payload, err := r.frame(f.kind, number, f.limit)
		offset := r.offset
		task.Bytes = len(payload)
		task.Work = func() (_ part, err error) {
			raw := scratch.Borrow()
			defer raw.Return()
			if raw.Bytes, err = f.decode(raw.Bytes, payload); err != nil {
				return part{}, corruptAt(offset, f.name+": %v", number, err)
			}
			return part{payload: payload, rawBytes: len(raw.Bytes)}, nil
		}
		return task, err
	})
}

// readImage reads the description of the image.
func (r *Reader) readImage() error {
	payload, err := r.frame(kindImage, 0, imageBytes)
	if err != nil {
		return err
	}
	if r.header.Image, err = decodeImage(payload); err != nil {
		return r.corrupt("%v", err)
	}
	return nil
}

// NextPiece returns the next piece of the image after checking it. After the last one it
// returns io.EOF, or an error if the pieces are not those that the image was made with. A
// piece stays valid after the next call.
func (r *Reader) NextPiece() (p storage.Piece, err error) {
	image, n := r.header.Image, r.pieces.Pieces
	if n == image.Pieces {
		if !r.pieces.SamePieces(image) {
			r.offset = r.end
			return p, r.corrupt("image checksum mismatch")
		}
		return p, io.EOF
	}
	checked, err := r.checkedPieces.Next()
	if err != nil {
		return p, err
	}
	p = storage.Piece{Number: n, Data: checked.payload, Bytes: checked.rawBytes}
	r.pieces.Add(p)
	return p, nil
}

// Header returns the header of the backup, which agrees with the head.
func (r *Reader) Header() Header { return r.header }

// Head returns the head of the list, as package list encodes it.
func (r *Reader) Head() []byte { return r.head }

// Next returns the next chunk as the list encodes it, after checking it down to its entries. After
// the last one it returns io.EOF. The chunk is valid until the next call. The first chunk is number
// Header.First. Next skips the pieces that were not read.
func (r *Reader) Next() ([]byte, error) {
	var err error
	for err == nil {
		_, err = r.NextPiece()
	}
	if err != io.EOF {
		return nil, err
	}
	checked, err := r.checkedChunks.Next()
	if err != nil {
		return nil, err
	}
	r.next++
	return checked.payload, nil
}

// End must be called after the last chunk. It returns an error if the file is
// incomplete, or if anything follows its end.
func (r *Reader) End() error {
	if r.pieces.Pieces != r.header.Image.Pieces || r.next != r.header.Chunks { // they may have been read ahead
		return r.corrupt("not all pieces and chunks have passed their checks")
	}
	want := r.whole.Sum(nil)
	payload, err := r.frame(kindEnd, r.header.Chunks, sha256.Size)
	if err != nil {
		return err
	}
	if !bytes.Equal(payload, want) {
		return r.corrupt("SHA-256 mismatch")
	}
	r.offset = r.end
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

// frame reads and checks the next frame, which must have the given kind and number, and returns its payload.
func (r *Reader) frame(kind uint32, number uint64, limit int) ([]byte, error) {
	r.offset = r.end
	b, err := r.read(nil, frameBytes)
	if err != nil {
		return nil, err
	}
	gotKind, size, gotNumber := binary.LittleEndian.Uint32(b), binary.LittleEndian.Uint32(b[4:]), binary.LittleEndian.Uint64(b[8:])
	switch {
	case gotKind != kind, gotNumber != number:
		return nil, r.corrupt("unexpected frame: kind %d, number %d; want kind %d, number %d", gotKind, gotNumber, kind, number)
	case int64(size) > int64(limit):
		return nil, r.corrupt("invalid frame size: %d bytes", size)
	}
	n := int(size)
	if b, err = r.read(b, n+sumBytes); err != nil {
		return nil, err
	}
	sum := crc.Extend(r.sum, b[:frameBytes+n])
	if sum != binary.LittleEndian.Uint32(b[frameBytes+n:]) {
		return nil, r.corrupt("frame checksum mismatch")
	}
	r.sum = sum
	return b[frameBytes : frameBytes+n], nil
}

// read reads n bytes and appends them to b. It allocates memory only for bytes
// that arrive, because n may be wrong.
func (r *Reader) read(b []byte, n int) ([]byte, error) {
	for end := len(b) + n; len(b) < end; {
		at := len(b)
		b = append(b, make([]byte, min(end-at, 1<<20))...)
		_, err := io.ReadFull(r.in, b[at:])
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil, r.corrupt("unexpected end of file")
		}
		if err != nil {
			return nil, fmt.Errorf("read the backup: %w", err)
		}
		r.whole.Write(b[at:])
	}
	r.end += int64(n)
	return b, nil
}

func (r *Reader) corrupt(format string, args ...any) error {
	return corruptAt(r.offset, format, args...)
}

func corruptAt(offset int64, format string, args ...any) error {
	return fmt.Errorf("%w at offset %d: %s", ErrCorrupt, offset, fmt.Sprintf(format, args...))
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
	r.header.Fragments, r.header.Front = state.Length()-state.Values(), state.Front()
	return head, nil
}
