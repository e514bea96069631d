package fetch

import (
	"bytes"
	"testing"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

func TestAChunkIsReadOnceForAllItsRequests(t *testing.T) {
	var c PartCache
	reads := 0
	get := func(kind protocol.BlobKind, number uint64, offset uint32) {
		t.Helper()
		want := bytes.Repeat([]byte{byte(kind), byte(number)}, 50)
		b, err := c.Get(&protocol.Fetch{Kind: kind, Number: number, Offset: offset, Length: 10}, func() ([]byte, error) { reads++; return want, nil })
		if err != nil || !bytes.Equal(b.Data, want) || b.Sum != crc.Of(want) {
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
