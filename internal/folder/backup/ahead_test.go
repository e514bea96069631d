package backup

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/list"
	"paxos/protocol"
)

// reusing returns its chunks uncompressed, all in the same memory.
type reusing struct {
	Source
	buffer []byte
	calls  int
}

func (r *reusing) Chunk(n uint64) ([]byte, error) {
	r.calls++
	data, err := r.Source.Chunk(n)
	if err != nil {
		return nil, err
	}
	raw, err := list.DecodeChunk(nil, data)
	closed := list.Closed{Entries: []protocol.Extract{{Count: protocol.ChunkEntries, Block: raw}}}
	before, after := closed.Frame()
	r.buffer = append(r.buffer[:0], slices.Concat(before, raw, after)...)
	return r.buffer, err
}

func TestChunksThatAreCompressedAheadGiveTheSameBackup(t *testing.T) {
	s, durable := grown(t, 40_000)
	source := Of(0, s.AppendHead(nil), s.View(), durable)
	raw := &reusing{Source: source}
	if !bytes.Equal(write(t, raw), write(t, source)) {
		t.Error("the backups differ")
	}
	if want := 40_000 / protocol.ChunkEntries; raw.calls != want {
		t.Errorf("%d chunks were read, want %d", raw.calls, want)
	}
}

func TestADamagedChunkIsReportedInItsTurnAndFailsTheEnd(t *testing.T) {
	s, durable := grown(t, 10_000)
	durable[3][20] ^= 1
	file := write(t, Of(0, s.AppendHead(nil), s.View(), durable))
	r, err := NewReader(bytes.NewReader(file))
	must(t, err)
	for range 3 {
		_, err := r.Next()
		must(t, err)
	}
	mustBeCorrupt(t, r.End()) // all frames have been read, and their checksums are right
	want := fmt.Sprintf("at offset %d: chunk 3:", bytes.Index(file, durable[3])-frameBytes)
	for range 2 {
		if _, err := r.Next(); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestPiecesThatWereOnlyReadAheadFailTheEnd(t *testing.T) {
	r, err := NewReader(bytes.NewReader(madeImage(t, 100, 100)))
	must(t, err)
	_, err = r.NextPiece()
	must(t, err)
	mustBeCorrupt(t, r.End())
}
