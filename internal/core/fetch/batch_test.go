package fetch

import (
	"testing"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

func TestSmallChunksShareRoundTripsAndLeaveInEvenBatches(t *testing.T) {
	const chunks = 320
	f := NewFetcher(FetcherConfig{Window: 1 << 20, MaxBuffered: 1 << 20, Reliable: true})
	var out protocol.Output
	f.StartChunk(1, acceptor(1).Peer, 0, &out)
	f.WantAlso(1, chunks, &out)
	roundTrips := 0
	for ; len(out.Now) > 0; roundTrips++ {
		requests := out.Now
		out = protocol.Output{}
		for _, r := range requests {
			m := r.Msg.(*protocol.Fetch)
			data := make([]byte, 2000+m.Number) // each is a little longer
			for _, p := range Pieces(m.Kind, m.Number, data, crc.Of(data), m, 1<<16, 1<<20) {
				f.Step(1, acceptor(1), p, &out)
			}
		}
	}
	if got := f.Progress(); got.Done != chunks || got.Total != chunks || roundTrips > 22 {
		t.Errorf("%+v after %d round trips", got, roundTrips)
	}
	first := f.TakeBatch()
	early := f.Done()
	if second := f.TakeBatch(); early || !f.Done() || len(first)+len(second) != chunks || first[0].Number != 0 {
		t.Errorf("batches of %d and %d chunks; done: %v, then %v", len(first), len(second), early, f.Done())
	}
}
