package survey

import (
	"slices"
	"testing"
	"time"

	"paxos/internal/base/crc"
	"paxos/internal/core/fetch"
	"paxos/internal/core/section"
	"paxos/list"
	"paxos/protocol"
)

// sizerOf returns a Sizer that has copied a list from acceptor 1: a stored chunk, and then a value of 5 bytes.
func sizerOf(t *testing.T) *Sizer {
	t.Helper()
	state := list.New(list.Options{Members: first})
	var effects protocol.Effects
	state.Apply(1, protocol.Value(nil).AppendOpen(protocol.Nonce{1}), &effects)
	run := protocol.Run{Session: 1, Count: 1, Block: protocol.AppendPayload(nil, []byte("value"))}
	for run.First = 1; run.First <= protocol.ChunkEntries+1; run.First++ {
		state.Apply(state.Applied()+1, protocol.Value(nil).AppendRun(run), &effects)
	}
	quorum, err := protocol.QuorumOf(3)
	if err != nil {
		t.Fatal(err)
	}
	s := NewSizer(Config{Self: self, Quorum: quorum, First: first})
	s.replica.source.ID = 1
	s.replica.restore(state.AppendHead(nil))
	return s
}

// answerChunks runs a Sizer for a simulated second at most. Its first request for a chunk is lost.
func answerChunks(t *testing.T, s *Sizer, chunk []byte) {
	t.Helper()
	lost := false
	for now := protocol.Time(1); now.Sub(0) < time.Second && !s.Complete() && s.Err() == nil; now = now.Add(time.Millisecond) {
		var out protocol.Output
		s.Tick(now, &out)
		for _, send := range out.Now {
			f, ok := send.Msg.(*protocol.Fetch)
			switch {
			case !ok || f.Number != 0: // the questions for version and condition are Fetches of other numbers
			case f.Length > section.Start:
				t.Fatalf("%d bytes of a chunk were requested", f.Length)
			case !lost:
				lost = true
			default:
				piece := fetch.Pieces(f.Kind, f.Number, chunk, crc.Of(chunk), f, 1000, 1000)[0]
				s.Step(now, protocol.Sender{Peer: f.Target}, piece, new(protocol.Output))
			}
		}
	}
}

func TestSizesComeFromTheHeadersOfChunksAndFromTheTail(t *testing.T) {
	s := sizerOf(t)
	s.Want([]uint64{protocol.ChunkEntries, 7, 8})
	answerChunks(t, s, list.EncodeChunk(nil, make([]byte, 100*protocol.ChunkEntries)))
	if want := []float64{6, 100, 100}; s.Err() != nil || !slices.Equal(s.Sizes(), want) {
		t.Errorf("sizes %v, want %v; error %v", s.Sizes(), want, s.Err())
	}
}

func TestAMissingChunkIsAnErrorAndNotAnEmptyOne(t *testing.T) {
	s := sizerOf(t)
	s.Want([]uint64{7})
	answerChunks(t, s, nil)
	if s.Err() == nil || s.Complete() {
		t.Errorf("sizes %v; error %v", s.Sizes(), s.Err())
	}
}
