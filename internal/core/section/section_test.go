package section

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

// testChunk is a chunk, as its entries and in an encoded form.
type testChunk struct {
	entries [][]byte // each with its length
	encoded []byte
	index   Index
}

// entriesOf returns the entries of a chunk, with text of up to so many bytes. Every fifth one is a fragment.
func entriesOf(most int) (entries [][]byte) {
	r := rand.New(rand.NewPCG(1, uint64(most)))
	for i := range protocol.ChunkEntries {
		var text []byte
		size := r.IntN(most + 1)
		for len(text) < size {
			text = fmt.Appendf(text, `{"user": %d, "event": "login"}`, r.IntN(1000))
		}
		if text = text[:size]; i%5 == 0 && size > 0 {
			text[0] = protocol.FragmentKind
			entries = append(entries, protocol.AppendPart(nil, text))
		} else {
			entries = append(entries, protocol.AppendPayload(nil, text))
		}
	}
	return entries
}

var encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(false), zstd.WithEncoderConcurrency(1))

func compressed(entries [][]byte) testChunk {
	raw := slices.Concat(entries...)
	encoded := Compress(encoder, make([]byte, Start), raw, func() {})
	return testChunk{entries, encoded, IndexFrame(encoded[Start:], crc.Of(raw))}
}

// inExtracts returns an uncompressed chunk that was decided in values of so many entries.
func inExtracts(entries [][]byte, each int) testChunk {
	var extracts []protocol.Extract
	for some := range slices.Chunk(entries, each) {
		extracts = append(extracts, protocol.Extract{Block: slices.Concat(some...)})
	}
	return testChunk{entries, protocol.JoinExtracts(make([]byte, Start), extracts), IndexRaw(extracts)}
}

func (c testChunk) read(at Place) (first Section, ok bool) {
	ok = c.each(at, func(s Section) bool { first = s; return false })
	return first, ok
}

func (c testChunk) each(at Place, use func(Section) bool) bool {
	l, ok := c.index.Find(at)
	if !ok || l.Offset+l.Bytes > len(c.encoded) {
		return false
	}
	var b Buffer
	_ = b.Load(func(dst []byte) ([]byte, error) { return append(dst, c.encoded[l.Offset:][:l.Bytes]...), nil })
	return l.Open(&b, use)
}

// has reports whether a section has the chunk's entries at its place.
func (c testChunk) has(s Section) bool {
	return bytes.Equal(s.Block, slices.Concat(c.entries[s.EntriesBefore:][:s.Entries]...))
}

func TestEveryEntryAndValueIsInASmallSection(t *testing.T) {
	for _, most := range []int{0, 10, 100, 2000, protocol.MaxPayload} {
		entries := entriesOf(most)
		for name, c := range map[string]testChunk{"compressed": compressed(entries), "raw": inExtracts(entries, 1024), "in the log": inExtracts(entries, 3)} {
			values, end := 0, 0
			var s Section
			for i, entry := range entries {
				if i == end {
					var ok bool
					s, ok = c.read(Place{Skip: i})
					if !ok || s.EntriesBefore != i || s.ValuesBefore != values || !c.has(s) || len(s.Block) > max(leastTarget, 8*most)+most+3 {
						t.Fatalf("%s, up to %d bytes: entry %d: found %v, %d bytes after %d entries and %d values", name, most, i, ok, len(s.Block), s.EntriesBefore, s.ValuesBefore)
					}
					end += s.Entries
				}
				byEntry, _ := c.index.Find(Place{Skip: i})
				byValue, _ := c.index.Find(Place{Skip: values, Values: true})
				isValue := !protocol.StartsWithFragment(entry)
				if byEntry.first.EntriesBefore != s.EntriesBefore || isValue && byValue.Offset != byEntry.Offset {
					t.Fatalf("%s, up to %d bytes: entry %d is at %+v, and value %d at %+v", name, most, i, byEntry, values, byValue)
				}
				if isValue {
					values++
				}
			}
			if _, ok := c.index.Find(Place{Skip: values, Values: true}); ok {
				t.Errorf("%s: a value after the last one was found", name)
			}
		}
	}
}

func TestOnlyTheSectionsWithTheExpectedEntriesAreLoaded(t *testing.T) {
	entries := entriesOf(2000)
	for name, c := range map[string]testChunk{"compressed": compressed(entries), "raw": inExtracts(entries, 1024)} {
		for _, ahead := range []int{0, 1, 9, 40, protocol.ChunkEntries} {
			for skip := 100; skip < 120; skip++ {
				at := Place{Skip: skip, Ahead: ahead}
				var last Section
				c.each(at, func(s Section) bool {
					if !c.has(s) || last.Entries > 0 && s.EntriesBefore != last.EntriesBefore+last.Entries {
						t.Fatalf("%s, %+v: a wrong section after %d entries", name, at, s.EntriesBefore)
					}
					last = s
					return true
				})
				l, _ := c.index.Find(at)
				enough := last.EntriesBefore+last.Entries > skip+ahead || l.Bytes >= aheadBytes
				if !enough || last.EntriesBefore > skip+ahead || l.Bytes > aheadBytes+maxBytes || l.End != len(c.encoded) {
					t.Fatalf("%s, %+v: %d bytes of %d, with a last section of %d entries after %d", name, at, l.Bytes, l.End, last.Entries, last.EntriesBefore)
				}
			}
		}
	}
}

func TestASectionInTheLogHasFewPieces(t *testing.T) {
	if s, _ := inExtracts(entriesOf(10), 1).read(Place{}); s.Entries != maxExtracts {
		t.Errorf("%d entries of single appends, want %d", s.Entries, maxExtracts)
	}
}

// Releases without sections decode a chunk in this way.
func TestSectionsAreOneOrdinaryFrame(t *testing.T) {
	c := compressed(entriesOf(2000))
	raw := slices.Concat(c.entries...)
	var h zstd.Header
	if err := h.Decode(c.encoded[Start:]); err != nil || h.FrameContentSize != uint64(len(raw)) {
		t.Errorf("the header has %d bytes, want %d: %v", h.FrameContentSize, len(raw), err)
	}
	d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if got, err := d.DecodeAll(c.encoded[Start:], nil); err != nil || !bytes.Equal(got, raw) {
		t.Errorf("%d bytes, want %d: %v", len(got), len(raw), err)
	}
}

// An encoder with checksums puts one after each block, so these blocks cannot be joined.
func TestBlocksThatCannotBeJoinedBecomeAnOrdinaryFrame(t *testing.T) {
	e, _ := zstd.NewWriter(nil, zstd.WithEncoderCRC(true), zstd.WithEncoderConcurrency(1))
	raw := slices.Concat(entriesOf(100)...)
	if !bytes.Equal(Compress(e, []byte("before"), raw, func() {}), e.EncodeAll(raw, []byte("before"))) {
		t.Error("the frame is not the encoder's own")
	}
}

func TestAFrameWithoutSectionsHasNoIndex(t *testing.T) {
	c := compressed(entriesOf(2000))
	raw := slices.Concat(c.entries...)
	if IndexFrame(encoder.EncodeAll(raw, nil), crc.Of(raw)) != nil || IndexFrame(c.encoded[Start:], crc.Of(raw)+1) != nil {
		t.Error("an index was made")
	}
}

func TestAChangedBitNeverChangesTheEntries(t *testing.T) {
	entries := entriesOf(40)
	for name, c := range map[string]testChunk{"compressed": compressed(entries), "raw": inExtracts(entries, 1024)} {
		first, _ := c.index.Find(Place{})
		refused := 0
		for at := first.Offset; at < first.Offset+first.Bytes; at += 1 + at/256 {
			c.encoded[at] ^= 1 << (at % 8)
			if s, ok := c.read(Place{}); !ok {
				refused++
			} else if !c.has(s) {
				t.Fatalf("%s: other entries after a change of byte %d", name, at)
			}
			if _, ok := c.read(Place{Skip: protocol.ChunkEntries - 1}); !ok {
				t.Fatalf("%s: a change of byte %d affects another section", name, at)
			}
			c.encoded[at] ^= 1 << (at % 8)
		}
		if refused == 0 {
			t.Errorf("%s: no change was noticed", name)
		}
	}
}

func FuzzIndex(f *testing.F) {
	for _, c := range []testChunk{compressed(entriesOf(40)), inExtracts(entriesOf(2), 100)} {
		f.Add([]byte(c.index), c.encoded[Start:], uint16(700))
	}
	f.Fuzz(func(t *testing.T, index, body []byte, skip uint16) {
		c := testChunk{encoded: append(make([]byte, Start), body...)}
		for _, c.index = range []Index{index, IndexFrame(body, 0), IndexRaw([]protocol.Extract{{Block: body}})} {
			at := Place{Skip: int(skip), Ahead: 300}
			c.each(at, func(s Section) bool {
				end := s.EntriesBefore + s.Entries
				if s.EntriesBefore > at.Skip+at.Ahead || end <= at.Skip || end > protocol.ChunkEntries {
					t.Errorf("entry %d: %d entries after %d", skip, s.Entries, s.EntriesBefore)
				}
				return true
			})
		}
	})
}

func TestAFrameWithAKnownContentGetsTheSameIndex(t *testing.T) {
	for _, most := range []int{0, 10, 100, 2000, protocol.MaxPayload} {
		c := compressed(entriesOf(most))
		raw := slices.Concat(c.entries...)
		frame := c.encoded[Start:]
		if got := IndexKnown(frame, raw); got == nil || !bytes.Equal(got, c.index) {
			t.Errorf("up to %d bytes: an index of %d bytes, want %d", most, len(got), len(c.index))
		}
		if IndexKnown(frame[:len(frame)-1], raw) != nil {
			t.Errorf("up to %d bytes: a truncated frame has an index", most)
		}
		if len(raw) > leastTarget && (IndexKnown(encoder.EncodeAll(raw, nil), raw) != nil || IndexKnown(frame, c.entries[0]) != nil) {
			t.Errorf("up to %d bytes: a frame with other blocks has an index", most)
		}
	}
}
