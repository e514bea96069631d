package catchup

import (
	"slices"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

// blob is a head, a chunk or a piece of an image, as it is sent. Without data, it does not exist.
type blob struct {
	kind   protocol.BlobKind
	number uint64
	data   []byte
	sum    uint32
}

func newBlob(kind protocol.BlobKind, number uint64, data []byte) blob {
	return blob{kind: kind, number: number, data: data, sum: crc.Of(data)}
}

// partCache keeps the chunks and pieces that peers have fetched in part, oldest first. A chunk
// of 16 MiB takes at least 16 requests, and each would otherwise read and check all of it.
type partCache []blob

// The cache is limited to so many blobs and bytes (rule 8). That suffices for two of the longest chunks.
const (
	maxCachedParts = 8
	maxCachedBytes = 34 << 20
)

// get returns the blob that a request is for, from the cache or from read.
func (c *partCache) get(f *protocol.Fetch, read func() ([]byte, error)) (b blob, err error) {
	if i := slices.IndexFunc(*c, func(b blob) bool { return b.kind == f.Kind && b.number == f.Number }); i >= 0 {
		b = (*c)[i]
		*c = slices.Delete(*c, i, i+1)
	}
	// A peer that begins a blob gets what the store has, so a bad copy in memory cannot last.
	if b.data == nil || f.Offset == 0 {
		data, err := read()
		if err != nil {
			return blob{}, err
		}
		b = newBlob(f.Kind, f.Number, data)
	}
	if uint64(f.Offset)+uint64(f.Length) < uint64(len(b.data)) {
		*c = append(*c, b)
	}
	for len(*c) > maxCachedParts || c.bytes() > maxCachedBytes {
		*c = slices.Delete(*c, 0, 1)
	}
	return b, nil
}

func (c partCache) bytes() (n int) {
	for _, b := range c {
		n += len(b.data)
	}
	return n
}
