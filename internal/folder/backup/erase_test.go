package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"paxos/internal/core/large"
	"paxos/list"
	"paxos/protocol"
)

// appendBlock appends one encoded entry to a list from grown, and returns its index.
func appendBlock(s *list.State, block []byte) uint64 {
	run := protocol.Run{Session: 1, First: protocol.Seq(s.Length() + 1), Count: 1, Block: block}
	s.Apply(s.Applied()+1, protocol.Value(nil).AppendRun(run), &protocol.Effects{})
	return s.Length() - 1
}

// storeLarge appends a fragment with a value, and returns the encoded reference.
func storeLarge(s *list.State, value []byte) []byte {
	entry := appendBlock(s, protocol.AppendPart(nil, large.Fragments(value, protocol.MaxPayload)[0]))
	return protocol.AppendPayload(nil, large.Reference(value, []uint64{entry}))
}

func trimAndWrite(out io.Writer, s *list.State, before uint64) error {
	s.Apply(s.Applied()+1, protocol.Value(nil).AppendRetain(&protocol.Retain{Before: before}), &protocol.Effects{})
	_, err := Write(out, protocol.RoleServer, 77, time.Now(), Of(0, s.AppendHead(nil), s.View(), nil), nil)
	return err
}

func TestABackupHasExactlyTheRetainedValues(t *testing.T) {
	const count = 2200
	text := func(i uint64) []byte { return fmt.Appendf(nil, "<value %d>", i) }
	// The data of the large values comes first. The last one is completed after the backup.
	for _, larges := range [][]uint64{nil, {1500, 0, 2150, 1023, 5, count}} {
		for _, first := range []uint64{1, 1018, 1024, 1500, 1501, 2100, count} {
			s, _ := grown(t, 0)
			references := map[uint64][]byte{}
			for _, i := range larges {
				references[i] = storeLarge(s, text(i))
			}
			appendValue := func(s *list.State, i uint64) {
				if references[i] != nil {
					appendBlock(s, references[i])
				} else {
					appendBlock(s, protocol.AppendPayload(nil, text(i)))
				}
			}
			for i := range uint64(count) {
				appendValue(s, i)
			}
			lagging, err := list.RestoreState(s.AppendHead(nil), list.Options{})
			must(t, err)
			var file bytes.Buffer
			must(t, trimAndWrite(&file, s, first))

			r, err := NewReader(&file)
			must(t, err)
			chunks, content := chunkMap{}, bytes.Clone(r.Head())
			for n := r.Header().First(); n < r.Header().Chunks; n++ {
				chunks[n], err = r.Next()
				must(t, err)
				content, err = list.DecodeChunk(content, chunks[n])
				must(t, err)
			}
			must(t, r.End())
			want := count - int(first)
			if references[count] != nil {
				want++
			}
			if got := bytes.Count(content, []byte("<value ")); got != want {
				t.Fatalf("first %d: the backup has %d values, want %d", first, got, want)
			}

			restored, err := list.RestoreState(r.Head(), list.Options{})
			must(t, err)
			appendValue(restored, count)
			next := first
			must(t, restored.View().ReadValues(first, chunks, func(_ uint64, e list.Entry) error {
				value, err := large.Value(restored.View(), chunks, e)
				if !bytes.Equal(value, text(next)) {
					t.Fatalf("first %d: value %d is %q, %v", first, next, value, err)
				}
				next++
				return nil
			}))
			if next != count+1 {
				t.Errorf("first %d: the list ends at %d", first, next)
			}
			if chunks[0] != nil {
				if err := lagging.View().ReadValues(0, chunks, nil); !errors.Is(err, list.ErrTrimmed) {
					t.Errorf("first %d: a replica without the trim reads a placeholder: %v", first, err)
				}
			}
		}
	}
}

func TestABackupDoesNotLoseDataThatATrimmedValueShares(t *testing.T) {
	for _, gap := range []int{0, protocol.ChunkEntries} {
		s, _ := grown(t, 0)
		reference := storeLarge(s, []byte("twice"))
		for range 2 {
			appendBlock(s, reference)
			for range gap {
				appendBlock(s, protocol.AppendPayload(nil, []byte("7")))
			}
		}
		if err := trimAndWrite(io.Discard, s, 1); err == nil || !strings.Contains(err.Error(), "shares its data") {
			t.Errorf("with a gap of %d: %v", gap, err)
		}
	}
}
