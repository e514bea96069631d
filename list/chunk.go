package list

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/klauspost/compress/zstd"

	"paxos/internal/base/ahead"
	"paxos/internal/base/crc"
	"paxos/internal/core/section"
	"paxos/protocol"
)

// Format of an encoded chunk:
//
//	0   4  CRC-32C of the raw block; does not depend on the compression
//	4   4  length of the raw block
//	8   1  codec: 0 raw, 1 zstd
//	9   n  the encoded block
//	..  4  CRC-32C of all preceding bytes; checked before decompression
//
// A compressed block is one zstd frame. Package internal/core/section writes it so that it can also be read in parts.
const (
	chunkHeader = section.Start
	sumSize     = 4

	codecRaw  = 0
	codecZstd = 1
)

// EncodeChunk appends the encoded form of a chunk's raw block to
// dst. It is compressed, unless that does not make it shorter.
func EncodeChunk(dst, raw []byte) []byte { return Encoding{}.Append(dst, raw) }

// EncodeBriefChunk is EncodeChunk for short-lived chunks: its Encoding is Brief and Whole.
func EncodeBriefChunk(dst, raw []byte) []byte {
	return Encoding{Brief: true, Whole: true}.Append(dst, raw)
}

// Encoding selects how a chunk is compressed. DecodeChunk reads all encodings. The zero value is that of EncodeChunk.
type Encoding struct {
	// Brief takes a fraction of the time, but only removes repetitions,
	// and in a long block only if it finds some near the start.
	Brief bool
	// Whole also removes repetitions that are far apart. A read of one entry then decodes the whole chunk.
	Whole bool
}

// Append is EncodeChunk with this encoding.
func (e Encoding) Append(dst, raw []byte) []byte { return e.AppendPausing(dst, raw, func() {}) }

// AppendPausing is Append for work in the background. Unless the encoding
// is Whole, it calls pause about every 16 KiB, so that other work can go first.
func (e Encoding) AppendPausing(dst, raw []byte, pause func()) []byte {
	return encodeBlock(dst, raw, func(dst, raw []byte) []byte { return e.compress(dst, raw, pause) })
}

// Frame returns the bytes before and after the chunk's block in its uncompressed encoded form.
func (c *Closed) Frame() (before, after []byte) {
	return c.FrameOf(func(sum uint32) uint32 { return extractSum(sum, c.Entries, nil) })
}

// FrameOf is Frame without reading the block: extend extends a CRC-32C checksum by it.
func (c *Closed) FrameOf(extend func(sum uint32) uint32) (before, after []byte) {
	before = binary.LittleEndian.AppendUint32(nil, extend(0))
	before = append(binary.LittleEndian.AppendUint32(before, uint32(protocol.ExtractBytes(c.Entries))), codecRaw)
	return before, binary.LittleEndian.AppendUint32(nil, extend(crc.Of(before)))
}

// extractSum extends a checksum by the blocks of extracts. extend is Options.Extend, or nil.
func extractSum(sum uint32, extracts []protocol.Extract, extend func(uint32, protocol.Instance, []byte) uint32) uint32 {
	for _, x := range extracts {
		if extend != nil {
			sum = extend(sum, x.Instance, x.Block)
		} else {
			sum = crc.Extend(sum, x.Block)
		}
	}
	return sum
}

// encodeBlock appends an encoded block. compress may return dst unchanged to leave the block raw.
func encodeBlock(dst, raw []byte, compress func(dst, raw []byte) []byte) []byte {
	start, sum := len(dst), crc.Of(raw)
	dst = binary.LittleEndian.AppendUint32(dst, sum)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(raw)))
	dst = append(dst, codecZstd)
	body := len(dst)
	if len(raw) >= minCompressed {
		if dst = compress(dst, raw); len(dst) > body && len(dst)-body < len(raw) {
			return binary.LittleEndian.AppendUint32(dst, crc.Of(dst[start:]))
		}
	}
	dst[body-1] = codecRaw
	sum = crc.Join(crc.Of(dst[start:body]), sum, len(raw))
	return binary.LittleEndian.AppendUint32(append(dst[:body], raw...), sum)
}

// minCompressed is the minimum size of a block that is compressed, in bytes: all chunks, but not
// a short last piece of an image. (The compressor does not record the length of shorter blocks.)
const minCompressed = protocol.ChunkEntries

// DecodeChunk appends the raw block of an encoded chunk to dst and verifies
// that it has exactly protocol.ChunkEntries payloads. It allocates no more than
// the size of the block, at most MaxRawChunk bytes. Errors are ErrCorrupt.
func DecodeChunk(dst, encoded []byte) ([]byte, error) {
	start := len(dst)
	dst, err := decodeBlock(dst, encoded, protocol.ChunkEntries, MaxRawChunk)
	if err != nil {
		return nil, err
	}
	rest, err := protocol.SkipPayloads(dst[start:], protocol.ChunkEntries)
	if err != nil || len(rest) != 0 {
		return nil, fmt.Errorf("%w: chunk does not hold exactly %d entries", ErrCorrupt, protocol.ChunkEntries)
	}
	return dst, nil
}

// decodeBlock appends the raw block of the output of encodeBlock to dst
// and verifies it. The block must be from least to most bytes long.
func decodeBlock(dst, encoded []byte, least, most int) ([]byte, error) {
	sum, length, body, err := blockFields(encoded, least, most)
	if err != nil {
		return nil, err
	}
	start := len(dst)
	if encoded[chunkHeader-1] == codecRaw {
		dst = append(dst, body...)
	} else if dst, err = decompress(dst, body, length); err != nil {
		return nil, err
	}
	raw := dst[start:]
	if len(raw) != length || crc.Of(raw) != sum {
		return nil, fmt.Errorf("%w: chunk's content does not match its length or checksum", ErrCorrupt)
	}
	return dst, nil
}

// blockFields verifies an encoded block as far as possible without decompressing it.
func blockFields(encoded []byte, least, most int) (sum uint32, length int, body []byte, err error) {
	if len(encoded) < chunkHeader+sumSize {
		return 0, 0, nil, fmt.Errorf("%w: chunk of %d bytes is too short", ErrCorrupt, len(encoded))
	}
	if len(encoded) > chunkHeader+most+sumSize {
		return 0, 0, nil, fmt.Errorf("%w: chunk of %d bytes is too long", ErrCorrupt, len(encoded))
	}
	end := len(encoded) - sumSize
	if crc.Of(encoded[:end]) != binary.LittleEndian.Uint32(encoded[end:]) {
		return 0, 0, nil, fmt.Errorf("%w: chunk has a wrong checksum", ErrCorrupt)
	}
	sum, body = binary.LittleEndian.Uint32(encoded), encoded[chunkHeader:end]
	declared, _ := section.RawBytes(encoded) // the header is complete
	length = int(declared)
	if length < least || length > most {
		return 0, 0, nil, fmt.Errorf("%w: chunk declares %d bytes", ErrCorrupt, length)
	}
	switch codec := encoded[chunkHeader-1]; {
	case codec > codecZstd:
		err = fmt.Errorf("%w: chunk has the unknown codec %d", ErrCorrupt, codec)
	case codec == codecRaw && len(body) != length, codec == codecZstd && len(body) >= length:
		err = fmt.Errorf("%w: chunk of %d bytes has %d bytes of codec %d", ErrCorrupt, length, len(body), codec)
	}
	return sum, length, body, err
}

// decompress appends the content of body, one zstd frame of length
// bytes. It never writes more than that, whatever the frame contains.
func decompress(dst, body []byte, length int) ([]byte, error) {
	var h zstd.Header
	if err := h.Decode(body); err != nil || h.Skippable || !h.HasFCS || h.FrameContentSize != uint64(length) {
		return nil, fmt.Errorf("%w: chunk's zstd frame is not one of %d bytes: %v", ErrCorrupt, length, err)
	}
	dst = slices.Grow(dst, length)
	raw, err := decompressor.DecodeAll(body, dst[:len(dst):len(dst)+length])
	if err != nil {
		return nil, fmt.Errorf("%w: chunk: %v", ErrCorrupt, err)
	}
	return raw, nil
}

// windowSize limits the memory of a compressor, in bytes. Few chunks of small values are longer.
const windowSize = 256 << 10

// The compressors are shared, because they keep no state between calls. The
// quick one only removes repetitions. The thorough one also uses entropy coding,
// which halves numbers and text but takes ten times as long on random bytes.
//
// Each has a channel. One that is created at its first use would belong to that bubble of testing/synctest.
var (
	quick    = newCompressor(false)
	thorough = newCompressor(true)
)

func newCompressor(thorough bool) *zstd.Encoder {
	e := must(zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(ahead.Workers()), zstd.WithWindowSize(windowSize),
		zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false), zstd.WithAllLitEntropyCompression(thorough)))
	e.EncodeAll(nil, nil) // creates its channel
	return e
}

const (
	probeSize  = 2 << 10  // bytes at the start of a block that are compressed as a test
	shortBlock = 16 << 10 // maximum size of a block that is compressed without a test
)

// briefProbeSize is the probeSize of the quick compressor. It spans several payloads of any length.
const briefProbeSize = 4 * protocol.MaxPayload

// compress appends raw as one zstd frame. If it is brief, and the start of raw has few repetitions, it appends nothing.
func (e Encoding) compress(dst, raw []byte, pause func()) []byte {
	compressor := quick
	switch {
	case e.Brief && len(raw) > 4*briefProbeSize && !shrinks(quick, raw[:briefProbeSize], dst):
		return dst
	case !e.Brief && (len(raw) <= shortBlock || shrinks(thorough, raw[:probeSize], dst)):
		compressor = thorough
	}
	if e.Whole {
		return compressor.EncodeAll(raw, dst)
	}
	return section.Compress(compressor, dst, raw, pause)
}

// shrinks reports whether e saves at least a sixteenth of probe. It may use the spare capacity of dst.
func shrinks(e *zstd.Encoder, probe, dst []byte) bool {
	return len(e.EncodeAll(probe, dst[len(dst):])) <= len(probe)-len(probe)/16
}

// decompressor is shared, too. It never writes beyond the capacity of its destination.
var decompressor = must(zstd.NewReader(nil,
	zstd.WithDecoderConcurrency(ahead.Workers()), zstd.WithDecoderLowmem(true), zstd.WithDecodeAllCapLimit(true),
	zstd.WithDecoderMaxMemory(MaxRawChunk)))

// must is for constructors that fail only if their options are invalid.
func must[T any](v T, err error) T {
	if err != nil {
		panic(fmt.Sprintf("list: zstd options are valid: %v", err))
	}
	return v
}
