package catchup

import (
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/core/fetch"
	"paxos/list"
	"paxos/protocol"
)

func TestAbandonedChunksAreLimitedAndReleased(t *testing.T) {
	const mostCached = 8
	for size, want := range map[int]int{10: mostCached, list.MaxRawChunk + 13: 2} {
		synctest.Test(t, func(t *testing.T) {
			s := NewServer(Config{})
			data := make([]byte, size)
			for n := range uint64(10) {
				_, _ = s.parts.Get(&protocol.Fetch{Number: n, Length: 1}, func() ([]byte, error) { return data, nil })
			}
			held := len(s.parts)
			time.AfterFunc(2*fetch.HeadIdle, s.Close)
			if s.Run(); held != want || len(s.parts) != 0 {
				t.Errorf("%d chunks of %d bytes were held, want %d; %d stay", held, size, want, len(s.parts))
			}
		})
	}
}
