package storage

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/base/crc"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/vfs"
	"paxos/wal"
)

// randomSegment is segment 1 of a log. It holds random bytes.
type randomSegment struct {
	Log
	data   []byte
	file   vfs.File
	faulty *vfs.Faulty
}

func newRandomSegment(t *testing.T) *randomSegment {
	s := &randomSegment{data: make([]byte, 1<<20), faulty: vfs.NewFaulty(vfs.NewMem(1), vfs.Fault{})}
	s.Log = Log{FS: s.faulty, Dir: testDir}
	rand.Read(s.data)
	dir := filepath.Join(testDir, datadir.Log)
	must(t, s.FS.MkdirAll(dir))
	var err error
	s.file, err = s.FS.Create(wal.SegmentPath(dir, 1))
	must(t, err)
	_, err = s.file.WriteAt(s.data, 0)
	must(t, err)
	return s
}

func (s *randomSegment) ref(offset, bytes int) ref {
	return ref{segment: 1, offset: int64(offset), bytes: bytes, sum: crc.Of(s.data[offset:][:bytes])}
}

// spaced returns n references of the same size, with a gap after each.
func (s *randomSegment) spaced(n, bytes, gap int) (v InLog) {
	for i := range n {
		v.refs = append(v.refs, s.ref(i*(bytes+gap), bytes))
	}
	return v
}

func TestReferencesAreJoinedWhereverTheyAre(t *testing.T) {
	s := newRandomSegment(t)
	sizes := rapid.OneOf(rapid.IntRange(1, 100), rapid.IntRange(1, maxRead/2), rapid.IntRange(maxRead-2, maxRead+2))
	gaps := rapid.OneOf(rapid.IntRange(-2, 2), rapid.IntRange(maxGap-2, maxGap+2), rapid.IntRange(-maxRead, maxRead))
	rapid.Check(t, func(t *rapid.T) {
		v := InLog{Before: []byte("before"), After: []byte("after")}
		want, at := []byte("kept, before"), 0
		for range rapid.IntRange(1, 40).Draw(t, "references") {
			size := sizes.Draw(t, "size")
			at = min(max(at+gaps.Draw(t, "gap"), 0), len(s.data)-size)
			v.refs, want = append(v.refs, s.ref(at, size)), append(want, s.data[at:at+size]...)
			at += size
		}
		if got, err := s.join([]byte("kept, "), v); err != nil || !bytes.Equal(got, append(want, v.After...)) {
			t.Fatalf("got %d bytes that differ from the %d expected ones, %v", len(got), len(want)+len(v.After), err)
		}
	})
}

// With one value in flight, each entry of a chunk has a reference of its own.
func TestNeighborsInTheLogAreReadAtOnce(t *testing.T) {
	for _, c := range []struct{ bytes, gap, reads int }{{28, 100, 2}, {1, maxGap, 8}, {1, maxGap + 1, 1024}} {
		s := newRandomSegment(t)
		_, err := s.join(nil, s.spaced(1024, c.bytes, c.gap))
		if n := s.faulty.Count(vfs.OpRead); err != nil || n != c.reads {
			t.Errorf("%d bytes with gaps of %d: %d reads, want %d; %v", c.bytes, c.gap, n, c.reads, err)
		}
	}
}

func TestOnlyDamageToTheBytesReferredToIsReported(t *testing.T) {
	s := newRandomSegment(t)
	const size, gap = 5, 3
	v := s.spaced(4, size, gap)
	for at := range 4 * (size + gap) {
		_, err := s.file.WriteAt([]byte{^s.data[at]}, int64(at))
		must(t, err)
		if _, err := s.join(nil, v); errors.Is(err, ErrCorrupt) != (at%(size+gap) < size) {
			t.Errorf("damage at %d: %v", at, err)
		}
		_, err = s.file.WriteAt(s.data[at:at+1], int64(at))
		must(t, err)
	}
}

func TestAReusedBufferDoesNotHideATruncatedSegment(t *testing.T) {
	s := newRandomSegment(t)
	v := s.spaced(2, 100, 0)
	buffer, err := s.join(nil, v)
	must(t, err)
	must(t, s.file.Truncate(199))
	if _, err := s.join(buffer[:0], v); !errors.Is(err, ErrCorrupt) {
		t.Errorf("the last byte is missing: %v", err)
	}
}

func TestAChunkIsReadIntoTheCallersBuffer(t *testing.T) {
	w := opened1(t)
	votesIn(t, w, 1, 3)
	must(t, w.leave(0, 1, 2, 3))
	must(t, w.putChunks(1))
	buffer := make([]byte, 4096)
	for number := range uint64(2) {
		data, err := w.store.Reader.ChunkInto(buffer, number)
		if err != nil || !bytes.Equal(data, w.reference.chunks[number]) || &data[0] != &buffer[0] {
			t.Errorf("chunk %d has other bytes, or is not in the buffer: %v", number, err)
		}
	}
	if data, err := w.store.Reader.ChunkInto(buffer, 2); data != nil || err != nil {
		t.Errorf("%d bytes for a chunk that the store does not have, %v", len(data), err)
	}
}

// A checksum covers the references, so only a forged database can have these.
func TestMoreReferencesThanAChunkHasEntriesAreDamage(t *testing.T) {
	s := newRandomSegment(t)
	unseal := func(n int) ([]byte, error) {
		v, key := s.spaced(n, 1, 0), format.NumberKey(0)
		value := v.encode()
		return s.Unseal(format.BucketChunks, key, binary.LittleEndian.AppendUint32(value, inLogSum(format.BucketChunks, key, value)))
	}
	if got, err := unseal(protocol.ChunkEntries); err != nil || !bytes.Equal(got, s.data[:protocol.ChunkEntries]) {
		t.Errorf("one reference for each entry: %d bytes, %v", len(got), err)
	}
	if _, err := unseal(protocol.ChunkEntries + 1); !errors.Is(err, ErrCorrupt) {
		t.Errorf("one more: %v", err)
	}
}

func TestAReferenceOfMoreThan4GiBIsDamageOn32Bits(t *testing.T) {
	for length, want := range map[uint64]error{1: nil, 1<<32 + 1: ErrCorrupt} {
		encoded := binary.AppendUvarint([]byte{0, 0, 1, 0}, length) // nothing before or after, segment 1, offset 0
		if _, err := decodeInLog(append(encoded, make([]byte, sumBytes)...)); !errors.Is(err, want) {
			t.Errorf("a length of %d: %v, want %v", length, err, want)
		}
	}
}

func TestFindReturnsNoMoreReferencesThanAChunkHasEntries(t *testing.T) {
	w := opened1(t)
	votesIn(t, w, 1, 1)
	x := protocol.Extract{Instance: 1, Block: w.store.log.votes.at[1].value}
	for n, want := range map[int]bool{protocol.ChunkEntries: true, protocol.ChunkEntries + 1: false} {
		if found := w.store.DB.Find(slices.Repeat([]protocol.Extract{x}, n)) != nil; found != want {
			t.Errorf("%d pieces: found is %v", n, found)
		}
	}
}
