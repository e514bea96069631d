package list

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/base/crc"
	"paxos/internal/core/section"
	"paxos/protocol"
)

type storedChunks [][]byte

func (c storedChunks) Chunk(n uint64) ([]byte, error) { return c[n], nil }

// inSections has only the sections of its chunks, each with 8 runs of 7 entries.
type inSections struct {
	storedChunks
	loaded *int // bytes
}

func (inSections) Chunk(uint64) ([]byte, error) { return nil, errors.New("a whole chunk was read") }

func (c inSections) Sections(at section.Place, use func(section.Section) bool) bool {
	raw, _ := DecodeChunk(nil, c.storedChunks[at.Chunk])
	var runs []protocol.Extract
	for first, left := 0, raw; len(left) > 0; first += 7 {
		rest, _ := protocol.SkipPayloads(left, min(7, protocol.ChunkEntries-first))
		runs, left = append(runs, protocol.Extract{Block: left[:len(left)-len(rest)]}), rest
	}
	place, _ := section.IndexRaw(runs).Find(at)
	var b section.Buffer
	_ = b.Load(func(dst []byte) ([]byte, error) {
		return append(dst, raw[place.Offset-section.Start:][:place.Bytes]...), nil
	})
	*c.loaded += place.Bytes
	return place.Open(&b, use)
}

// appendEntries appends count values or fragments in the list's first session.
func appendEntries(s *State, count int, fragments bool) {
	entry := protocol.AppendPayload(nil, []byte{protocol.FragmentKind})
	if fragments {
		entry = protocol.AppendPart(nil, []byte{protocol.FragmentKind})
	}
	run := protocol.Run{Session: 1, First: protocol.Seq(s.Length() + 1), Count: count, Block: bytes.Repeat(entry, count)}
	s.Apply(s.Applied()+1, protocol.Value{}.AppendOpen(protocol.Nonce{1}).AppendRun(run), new(protocol.Effects))
}

func TestTheIndexOfAValueIsTheNumberOfValuesBeforeIt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, chunks := New(Options{}), storedChunks{}
		var entries []uint64 // of the values
		var views []View
		for range rapid.IntRange(1, 12).Draw(t, "runs") {
			count, fragments := rapid.SampledFrom([]int{1, 2, 512, 1023, 1024, 2500}).Draw(t, "count"), rapid.Bool().Draw(t, "fragments")
			for i := 0; i < count && !fragments; i++ {
				entries = append(entries, s.Length()+uint64(i))
			}
			appendEntries(s, count, fragments)
			if rapid.Bool().Draw(t, "restart") {
				for _, c := range s.TakeClosed() {
					chunks = append(chunks, EncodeChunk(nil, c.Raw))
				}
				var err error
				if s, err = RestoreState(s.AppendHead(nil), Options{}); err != nil {
					t.Fatal(err)
				}
			}
			views = append(views, s.View(), s.View().Stored())
		}
		for _, v := range views { // also those that the list has outgrown
			values, _ := slices.BinarySearch(entries, v.Length())
			if v.Values() != uint64(values) {
				t.Fatalf("%d values, want %d", v.Values(), values)
			}
			from := rapid.Uint64Range(0, v.Values()).Draw(t, "from")
			next, loaded := from, 0
			older := ChunkSource(chunks)
			if rapid.Bool().Draw(t, "in sections") {
				source := inSections{chunks, &loaded}
				older = NewChunkCache(source.Chunk, 0).WithSections(source)
			}
			err := v.Expecting(1).ReadValues(from, older, func(index uint64, e Entry) error {
				if index != next || e.Index != entries[next] {
					t.Fatalf("value %d in entry %d, want %d in %d", index, e.Index, next, entries[next])
				}
				if index == from && loaded > 2*56*4 { // two sections
					t.Fatalf("%d bytes were loaded for value %d", loaded, from)
				}
				next++
				return nil
			})
			if err != nil || next != v.Values() {
				t.Fatalf("read up to %d of %d: %v", next, values, err)
			}
			if from == v.Values() {
				continue
			}
			if index, err := v.ValueIndex(entries[from], older); index != from || err != nil {
				t.Fatalf("entry %d has value %d, want %d: %v", entries[from], index, from, err)
			}
			if chunk := v.ChunkOfValue(from); chunk != entries[from]/protocol.ChunkEntries {
				t.Fatalf("entry %d is in chunk %d", entries[from], chunk)
			}
		}
	})
}

func TestImpossibleCountsOfFragmentsAreRefused(t *testing.T) {
	s := New(Options{})
	appendEntries(s, 5, true)
	head := s.AppendHead(nil)
	for counts, want := range map[string]error{
		"\x00\x05": nil, "": ErrCorrupt, "\x00": ErrCorrupt, "\x00\x00": ErrCorrupt,
		"\x00\x06": ErrCorrupt, "\x01\x05": ErrCorrupt, "\x00\x04\x00\x01": ErrCorrupt,
	} {
		changed := slices.Concat(head[:len(head)-sumSize-2], []byte(counts))
		if _, err := RestoreState(binary.LittleEndian.AppendUint32(changed, crc.Of(changed)), Options{}); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", counts, err, want)
		}
	}
}

// A trim may reach into the chunks in memory. The fragments before the stored ones then cannot be counted.
func TestNothingIsStoredIfATrimHasPassedTheStoredChunks(t *testing.T) {
	v := View{
		length:    5 * protocol.ChunkEntries,
		first:     1,
		front:     Front{First: 1, Floor: 3},
		fragments: fragments{total: 3*protocol.ChunkEntries - 1, known: 3, end: 3 * protocol.ChunkEntries},
	}
	if values := v.Stored().Values(); values != 0 {
		t.Errorf("%d stored values", values)
	}
}
