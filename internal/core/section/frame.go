package section

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/klauspost/compress/zstd"

	"paxos/internal/base/ahead"
	"paxos/internal/base/crc"
)

// A zstd frame (RFC 8878) is a header and a sequence of blocks. Compress compresses each section
// by itself, and joins the blocks under one header. So any zstd decoder reads the whole
// frame, and a block becomes a frame of its own when it gets a header.
const (
	frameMagic = "\x28\xb5\x2f\xfd"
	window     = "\x30" // 64 KiB, which is maxBytes
	// sizedHeader is followed by the size of the content, in 4 bytes.
	sizedHeader = frameMagic + "\x80" + window
	plainHeader = frameMagic + "\x00" + window

	// A block begins with 3 bytes: 1 bit that marks the last block, 2 bits for its type, and its size.
	blockHeader = 3
	lastBlock   = 1
	repeatedRun = 1 // the type of a block that has one byte, whatever its size is
)

// Compress appends the block of a chunk to dst, as one zstd frame with a block for each section.
// If the block is short, or cannot be written in that way, it appends an ordinary frame.
// pause is called after the work on each section.
func Compress(e *zstd.Encoder, dst, raw []byte, pause func()) []byte {
	if len(raw) <= leastTarget {
		return e.EncodeAll(raw, dst)
	}
	frame := binary.LittleEndian.AppendUint32(append(dst, sizedHeader...), uint32(len(raw)))
	left := len(raw)
	for section := range cut(raw) {
		at := len(frame)
		frame = e.EncodeAll(section.block, frame)
		frame = slices.Delete(frame, at, len(frame)-len(blocksOf(frame[at:])))
		if left -= len(section.block); left > 0 {
			frame[at] &^= lastBlock
		}
		pause()
	}
	// A decoder carries the last three offsets from block to block. The encoder does not rely on them
	// at the start of a block. The format would allow that, so another release of the library might.
	if !decodesTo(frame[len(dst):], raw) {
		return e.EncodeAll(raw, dst)
	}
	return frame
}

// blocksOf returns what follows the header of a frame, or nil if there is none.
func blocksOf(frame []byte) []byte {
	var h zstd.Header
	if h.Decode(frame) != nil {
		return nil
	}
	return frame[h.HeaderSize:]
}

// firstBlock returns the block at the start of b, or nil if b is too short for it.
func firstBlock(b []byte) []byte {
	if len(b) < blockHeader {
		return nil
	}
	header := int(b[0]) | int(b[1])<<8 | int(b[2])<<16
	size := header >> 3
	if header>>1&3 == repeatedRun {
		size = 1
	}
	if len(b) < blockHeader+size {
		return nil
	}
	return b[:blockHeader+size]
}

// maxDecoding limits the sections, and the frames, that are decompressed at a time, and so the memory for that.
var maxDecoding = ahead.Processors()

// These decoders start no goroutines. Each has a channel, so a sync.Pool of them would
// carry channels from one bubble of testing/synctest to another.
var (
	sectionDecoder = newDecoder(maxDecoding)
	frameDecoders  = newFrameDecoders()
)

// newFrameDecoders returns the free decoders for streams. A decoder reads one stream at a time.
func newFrameDecoders() chan *zstd.Decoder {
	free := make(chan *zstd.Decoder, maxDecoding)
	for range maxDecoding {
		free <- newDecoder(1)
	}
	return free
}

func newDecoder(concurrency int) *zstd.Decoder {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(concurrency), zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderMaxWindow(maxBytes))
	if err != nil {
		panic(fmt.Sprintf("section: zstd options are valid: %v", err))
	}
	return d
}

// decodesTo reports whether a frame has the size and checksum of raw. It needs no memory for the content.
func decodesTo(frame, raw []byte) bool {
	d := <-frameDecoders
	defer func() { frameDecoders <- d }()
	defer d.Reset(nil) // releases the frame
	if d.Reset(bytes.NewReader(frame)) != nil {
		return false
	}
	sum := crc32.New(crc.Table)
	n, err := d.WriteTo(sum)
	return err == nil && n == int64(len(raw)) && sum.Sum32() == crc.Of(raw)
}

// Buffer is the memory for reading sections. The zero value is ready to use.
type Buffer struct {
	stored []byte // space for plainHeader, then the sections as they are stored
	raw    []byte
}

// Load replaces the content of the buffer by the stored bytes of sections, which read appends to its argument.
func (b *Buffer) Load(read func(dst []byte) ([]byte, error)) (err error) {
	b.stored, err = read(append(b.stored[:0], plainHeader...))
	return err
}

// part returns some of the stored bytes, or nil if there are fewer.
func (b *Buffer) part(offset, bytes int) []byte {
	start := len(plainHeader) + offset
	if start+bytes > len(b.stored) {
		return nil
	}
	return b.stored[start : start+bytes]
}

// decompress returns the content of some of the stored bytes, or nil if they are not a zstd
// block that stands by itself. It overwrites the bytes before them with the header of a frame.
func (b *Buffer) decompress(offset, bytes int) []byte {
	block := b.part(offset, bytes)
	if len(block) < blockHeader {
		return nil
	}
	block[0] |= lastBlock
	frame := b.stored[offset:][:len(plainHeader)+bytes]
	copy(frame, plainHeader)
	if b.raw == nil {
		const slack = 64 // lets the decoder copy whole words
		b.raw = make([]byte, 0, maxBytes+slack)
	}
	raw, err := sectionDecoder.DecodeAll(frame, b.raw)
	if err != nil {
		return nil
	}
	return raw
}
