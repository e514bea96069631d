package catchup

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/base/crc"
	"paxos/internal/core/fetch"
	"paxos/list"
	"paxos/protocol"
)

func TestAChunkIsReadOnceForAllItsRequests(t *testing.T) {
	var c partCache
	reads := 0
	get := func(kind protocol.BlobKind, number uint64, offset uint32) {
		t.Helper()
		want := bytes.Repeat([]byte{byte(kind), byte(number)}, 50)
		b, err := c.get(&protocol.Fetch{Kind: kind, Number: number, Offset: offset, Length: 10}, func() ([]byte, error) { reads++; return want, nil })
		if err != nil || !bytes.Equal(b.data, want) || b.sum != crc.Of(want) {
			t.Fatalf("blob %d of kind %d: %+v, %v", number, kind, b, err)
		}
	}
	for offset := uint32(0); offset < 100; offset += 10 {
		get(protocol.BlobChunk, 1, offset)
		get(protocol.BlobChunk, 2, offset)
		get(protocol.BlobImagePiece, 1, offset)
	}
	if reads != 3 || len(c) != 0 {
		t.Errorf("%d reads of 3 blobs, of which %d stay in memory", reads, len(c))
	}
	get(protocol.BlobChunk, 1, 0)
	if get(protocol.BlobChunk, 1, 0); reads != 5 {
		t.Error("a peer that begins again got the same copy")
	}
}

func TestAbandonedChunksAreLimitedAndReleased(t *testing.T) {
	for size, want := range map[int]int{10: maxCachedParts, list.MaxRawChunk + 13: 2} {
		synctest.Test(t, func(t *testing.T) {
			s := NewServer(Config{})
			data := make([]byte, size)
			for n := range uint64(10) {
				_, _ = s.parts.get(&protocol.Fetch{Number: n, Length: 1}, func() ([]byte, error) { return data, nil })
			}
			held := len(s.parts)
			time.AfterFunc(2*fetch.HeadIdle, s.Close)
			if s.Run(); held != want || len(s.parts) != 0 {
				t.Errorf("%d chunks of %d bytes were held, want %d; %d stay", held, size, want, len(s.parts))
			}
		})
	}
}
