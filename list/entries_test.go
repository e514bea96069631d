package list

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"paxos/protocol"
)

const chunkEntries = protocol.ChunkEntries

func TestChunkBordersDependOnTheIndexAlone(t *testing.T) {
	total := 3*chunkEntries + 5
	want := oneByOne(total)
	for _, size := range []int{1, 7, chunkEntries - 1, chunkEntries, chunkEntries + 1, total} {
		s := New(Options{})
		apply(s, nonceOf(1))
		for next := 1; next <= total; next += size {
			apply(s, runOf(1, protocol.Seq(next), min(size, total-next+1)))
		}
		got := s.TakeClosed()
		if !slices.EqualFunc(got, want, func(a, b Chunk) bool { return a.Number == b.Number && string(a.Raw) == string(b.Raw) }) {
			t.Errorf("runs of %d give %d different chunks", size, len(got))
		}
		if s.entries.count != 5 || s.Length() != uint64(total) {
			t.Errorf("runs of %d leave a tail of %d of %d entries, want 5 of %d", size, s.entries.count, s.Length(), total)
		}
	}
}

// oneByOne builds the chunks of session 1's first total commands, one command at a time.
func oneByOne(total int) (chunks []Chunk) {
	var raw []byte
	for n := 1; n <= total; n++ {
		raw = protocol.AppendPayload(raw, fmt.Appendf(nil, "1/%d", n))
		if n%chunkEntries == 0 {
			chunks = append(chunks, Chunk{uint64(len(chunks)), raw})
			raw = nil
		}
	}
	return chunks
}

func TestClosedChunksAreTakenOnce(t *testing.T) {
	s := New(Options{})
	apply(s, nonceOf(1), runOf(1, 1, chunkEntries-1))
	if got := s.TakeClosed(); len(got) != 0 {
		t.Errorf("took %d chunks before one was full", len(got))
	}
	apply(s, runOf(1, chunkEntries, chunkEntries+1))
	if got := s.TakeClosed(); len(got) != 2 || got[0].Number != 0 || got[1].Number != 1 {
		t.Errorf("took %d chunks, want numbers 0 and 1", len(got))
	}
	if got := s.TakeClosed(); len(got) != 0 {
		t.Errorf("took %d chunks a second time", len(got))
	}
}

func TestCheckpointedChunksLeaveMemory(t *testing.T) {
	s := New(Options{})
	apply(s, nonceOf(1), runOf(1, 1, 3*chunkEntries))
	s.TakeClosed()
	s.Checkpointed(2)
	s.Checkpointed(1) // a late report of an older checkpoint
	if v := s.View(); v.InMemory() != 2*chunkEntries || len(v.chunks) != 1 || v.chunks[0].Number != 2 {
		t.Errorf("from %d on in memory, want %d", v.InMemory(), 2*chunkEntries)
	}
	apply(s, runOf(1, 3*chunkEntries+1, chunkEntries))
	if got := s.TakeClosed(); len(got) != 1 || got[0].Number != 3 {
		t.Errorf("took %v, want chunk 3", got)
	}
	if _, err := contents(s, 0, nil); err == nil {
		t.Error("chunk 0 was read, although it is not in memory and no source has it")
	}
}

// If the log overtakes a peer's checkpoint that is being written, the checkpoint makes
// chunks durable that this list has closed itself, but that were not taken yet.
func TestChunksThatCameWithACheckpointNeedNotBeTaken(t *testing.T) {
	s := New(Options{})
	apply(s, nonceOf(1), runOf(1, 1, chunkEntries))
	s.TakeClosed()
	apply(s, runOf(1, chunkEntries+1, 3*chunkEntries+5))
	s.Checkpointed(3)
	if v := s.View(); v.InMemory() != 3*chunkEntries || len(v.chunks) != 1 {
		t.Errorf("from %d on in memory, want %d", v.InMemory(), 3*chunkEntries)
	}
	apply(s, runOf(1, 4*chunkEntries+6, chunkEntries))
	if got := s.TakeClosed(); !slices.EqualFunc(got, oneByOne(5 * chunkEntries)[3:], func(a, b Chunk) bool {
		return a.Number == b.Number && string(a.Raw) == string(b.Raw)
	}) {
		t.Errorf("took %d chunks, want 3 and 4 as they were", len(got))
	}
}

func TestOnlyClosedChunksAreCheckpointed(t *testing.T) {
	s := New(Options{})
	apply(s, nonceOf(1), runOf(1, 1, 2*chunkEntries+5))
	mustPanic(t, "only closed chunks", func() { s.Checkpointed(3) })
	s.Checkpointed(2)
}

func TestSessionsOnlyKeepsNoEntries(t *testing.T) {
	s := New(Options{SessionsOnly: true})
	apply(s, nonceOf(1), runOf(1, 1, 5*chunkEntries+7))
	s.Checkpointed(5)
	if s.Length() != 5*chunkEntries+7 || len(s.TakeClosed()) != 0 || s.entries.tail != nil || s.View().Length() != 0 {
		t.Errorf("length %d, entries %+v; want the length and nothing else", s.Length(), s.entries)
	}
	if at, ok := s.Result(1, 5*chunkEntries); !ok || at != 5*chunkEntries-1 {
		t.Errorf("command is at %d (%v), want %d", at, ok, 5*chunkEntries-1)
	}
}

func TestLengthIsBounded(t *testing.T) {
	s := New(Options{SessionsOnly: true})
	apply(s, nonceOf(1))
	s.length = maxLength - 1
	if e := apply(s, runOf(1, 1, 1)); len(e.Advanced) != 1 {
		t.Errorf("%+v, want the last entry there can be", e)
	}
	if at, _ := s.Result(1, 1); at != maxLength-1 {
		t.Errorf("command is at %d, want %d", at, uint64(maxLength-1))
	}
	mustPanic(t, "entries long", func() { apply(s, runOf(1, 2, 1)) })
}

// Each extract has the position of its entries in the decided value. Long extracts refer to
// the value. Short ones are copied, so that they do not keep the rest of the value in memory.
func TestEntriesAreFoundInTheValuesThatWereDecided(t *testing.T) {
	s := New(Options{KeepValues: true})
	values := map[protocol.Instance]protocol.Value{1: protocol.Value(nil).AppendOpen(protocol.Nonce{1})}
	seq := protocol.Seq(1)
	run := func(again, count, size int) protocol.Run {
		r := protocol.Run{Session: 1, First: seq - protocol.Seq(again), Count: again + count}
		for n := range r.Count {
			r.Block = protocol.AppendPayload(r.Block, bytes.Repeat([]byte{byte(n)}, size))
		}
		seq += protocol.Seq(count)
		return r
	}
	for i := protocol.Instance(2); i < 60; i++ {
		values[i] = protocol.Value(nil).AppendRun(run(0, 3, 7)).AppendRun(run(2, 90, 60)).AppendRun(run(0, 1, 1))
	}
	for i := protocol.Instance(1); i < 60; i++ {
		s.Apply(i, values[i], &protocol.Effects{})
	}
	rows := [][]protocol.Extract{s.Head().Entries}
	for _, c := range s.TakeEntries() {
		rows = append(rows, c.Entries)
	}
	if len(rows) < 5 {
		t.Fatalf("%d chunks", len(rows)-1)
	}
	for _, x := range slices.Concat(rows...) {
		in := values[x.Instance][x.Offset : x.Offset+len(x.Block)]
		if !bytes.Equal(in, x.Block) {
			t.Fatalf("%d bytes at %d of instance %s are not the entries there", len(x.Block), x.Offset, x.Instance)
		}
		if copied := &in[0] != &x.Block[0]; copied && len(x.Block) > 1000 || !copied && len(x.Block) < 30 {
			t.Errorf("%d bytes, copied: %v", len(x.Block), copied)
		}
	}
}
