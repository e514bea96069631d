package section

import (
	"bytes"
	"encoding/binary"
	"slices"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

// Index lists the sections of a chunk. Its numbers are little-endian.
//
//	1  codec: 0 raw, 1 zstd
//	1  offset of the first section, counted from Start
//	then, for each section:
//	2  entries
//	2  entries that are not fragments
//	4  bytes in the chunk
//	4  CRC-32C of the entries, uncompressed
type Index []byte

const (
	codecRaw  = 0
	codecZstd = 1

	indexHeader  = 2
	elementBytes = 12
)

// element is a section in an Index.
type element struct {
	entries, values int
	bytes           int
	sum             uint32
}

// add extends the section by a run, which takes so many bytes in the chunk.
func (e *element) add(r run, bytes int) {
	e.entries += r.entries
	e.values += r.values
	e.bytes += bytes
	e.sum = crc.Extend(e.sum, r.block)
}

func (x Index) with(e element) Index {
	x = binary.LittleEndian.AppendUint16(x, uint16(e.entries))
	x = binary.LittleEndian.AppendUint16(x, uint16(e.values))
	x = binary.LittleEndian.AppendUint32(x, uint32(e.bytes))
	return binary.LittleEndian.AppendUint32(x, e.sum)
}

func decodeElement(b []byte) element {
	return element{
		entries: int(binary.LittleEndian.Uint16(b)),
		values:  int(binary.LittleEndian.Uint16(b[2:])),
		bytes:   int(binary.LittleEndian.Uint32(b[4:])),
		sum:     binary.LittleEndian.Uint32(b[8:]),
	}
}

// maxExtracts limits the extracts in a section. Each may be elsewhere in the log, and need a read of its own.
const maxExtracts = 8

// IndexRaw returns the index of an uncompressed chunk with the given entries, or nil if they are malformed.
func IndexRaw(entries []protocol.Extract) Index {
	index := Index{codecRaw, 0}
	target := targetOf(protocol.ExtractBytes(entries))
	var open element
	extracts := 0
	for _, x := range entries {
		for rest := x.Block; len(rest) > 0; {
			r, ok := firstRun(rest, target-open.bytes)
			if !ok {
				return nil
			}
			open.add(r, len(r.block))
			rest = rest[len(r.block):]
			if extracts++; open.bytes >= target || extracts == maxExtracts {
				index = index.with(open)
				open = element{}
				extracts = 0
			}
		}
	}
	if open.entries > 0 {
		index = index.with(open)
	}
	return index
}

// IndexFrame returns the index of a compressed chunk, from its zstd frame and the checksum of its content.
// Bytes after the frame are ignored. The index is nil if the frame's blocks are not sections.
func IndexFrame(frame []byte, sum uint32) Index {
	rest := blocksOf(frame)
	index := Index{codecZstd, byte(len(frame) - len(rest))}
	var buffer Buffer
	found := uint32(0)
	for last := false; !last; {
		block := firstBlock(rest)
		_ = buffer.Load(func(dst []byte) ([]byte, error) { return append(dst, block...), nil })
		raw := buffer.decompress(0, len(block))
		r, ok := firstRun(raw, len(raw))
		if !ok || r.entries == 0 {
			return nil
		}
		var e element
		e.add(r, len(block))
		index = index.with(e)
		found = crc.Extend(found, raw)
		last = block[0]&lastBlock != 0
		rest = rest[len(block):]
	}
	if found != sum { // a block that uses the offsets of an earlier one has another content by itself
		return nil
	}
	return index
}

// IndexKnown is IndexFrame for a frame whose content is at hand, and decompresses nothing. The index is
// nil unless the frame has the header and the number of blocks that Compress gives that content. A frame
// that only looks like that gets an index that does not fit, which does no harm (invariant 2).
func IndexKnown(frame, raw []byte) Index {
	if len(raw) > leastTarget && !bytes.HasPrefix(frame, []byte(sizedHeader)) {
		return nil
	}
	rest := blocksOf(frame)
	index := Index{codecZstd, byte(len(frame) - len(rest))}
	left := len(raw)
	for r := range cut(raw) {
		block := firstBlock(rest)
		left -= len(r.block)
		if block == nil || (block[0]&lastBlock != 0) != (left == 0) {
			return nil
		}
		var e element
		e.add(r, len(block))
		index = index.with(e)
		rest = rest[len(block):]
	}
	return index
}

// Location is the place of consecutive sections in an encoded chunk.
type Location struct {
	Offset, Bytes int
	End           int // the offset after the chunk's last section

	first      Section // only its place in the chunk
	elements   []element
	compressed bool
}

// aheadBytes is the size from which a Location gets no further section. It suffices for a piece of a response.
const aheadBytes = 72 << 10

// Find returns the location of the section that has an entry, and of some sections with the
// entries ahead of it. It returns false if the index has no such section, or is malformed.
func (x Index) Find(at Place) (l Location, ok bool) {
	if len(x) < indexHeader || (len(x)-indexHeader)%elementBytes != 0 || x[0] > codecZstd {
		return Location{}, false
	}
	l.compressed = x[0] == codecZstd
	l.Offset = Start + int(x[1])
	l.End = l.Offset
	entries, counted := 0, 0 // in the sections so far; counted is in the unit of at.Skip
	for encoded := range slices.Chunk(x[indexHeader:], elementBytes) {
		e := decodeElement(encoded)
		if entries += e.entries; e.entries == 0 || entries > protocol.ChunkEntries || e.bytes <= 0 || e.bytes > blockHeader+maxBytes {
			return Location{}, false
		}
		l.End += e.bytes
		wanted := counted-at.Skip <= at.Ahead && l.Bytes < aheadBytes
		if at.Values {
			counted += e.values
		} else {
			counted += e.entries
		}
		switch {
		case counted <= at.Skip:
			l.Offset += e.bytes
			l.first.EntriesBefore += e.entries
			l.first.ValuesBefore += e.values
		case wanted:
			l.elements = append(l.elements, e)
			l.Bytes += e.bytes
		}
	}
	return l, len(l.elements) > 0
}

// Open decodes the bytes that were loaded into a buffer, and calls use for each section until
// use returns false, or a section is not intact (invariant 1). It reports whether the first one is.
func (l Location) Open(b *Buffer, use func(Section) (more bool)) (found bool) {
	s, offset := l.first, 0
	for _, e := range l.elements {
		if s.Block = b.part(offset, e.bytes); l.compressed {
			s.Block = b.decompress(offset, e.bytes)
		}
		s.Entries = e.entries
		if rest, err := protocol.SkipPayloads(s.Block, s.Entries); err != nil || len(rest) > 0 || crc.Of(s.Block) != e.sum {
			break
		}
		if found = true; !use(s) {
			break
		}
		offset += e.bytes
		s.EntriesBefore += e.entries
		s.ValuesBefore += e.values
	}
	return found
}
