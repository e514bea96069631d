package fetch

import (
	"slices"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

// Offer is a head, a chunk or a piece of an image, as it is sent. Without data, it does not exist.
type Offer struct {
	Blob
	Sum uint32 // CRC-32C of the data
}

// NewOffer returns a blob with its checksum.
func NewOffer(kind protocol.BlobKind, number uint64, data []byte) Offer {
	return Offer{Blob: Blob{Kind: kind, Number: number, Data: data}, Sum: crc.Of(data)}
}

// PartCache keeps the chunks and pieces that peers have fetched in part, oldest first. A chunk
// of 16 MiB takes at least 16 requests, and each would otherwise read and check all of it.
type PartCache []Offer

// The cache is limited to so many blobs and bytes (rule 8). That suffices for two of the longest chunks.
const (
	maxCachedParts = 8
	maxCachedBytes = 34 << 20
)

// Get returns the blob that a request is for, from the cache or from read.
func (c *PartCache) Get(f *protocol.Fetch, read func() ([]byte, error)) (b Offer, err error) {
	if i := slices.IndexFunc(*c, func(b Offer) bool { return b.Kind == f.Kind && b.Number == f.Number }); i >= 0 {
		b = (*c)[i]
		*c = slices.Delete(*c, i, i+1)
	}
	// A peer that begins a blob gets what the store has, so a bad copy in memory cannot last.
	if b.Data == nil || f.Offset == 0 {
		data, err := read()
		if err != nil {
			return Offer{}, err
		}
		b = NewOffer(f.Kind, f.Number, data)
	}
	if uint64(f.Offset)+uint64(f.Length) < uint64(len(b.Data)) {
		*c = append(*c, b)
	}
	for len(*c) > maxCachedParts || c.bytes() > maxCachedBytes {
		*c = slices.Delete(*c, 0, 1)
	}
	return b, nil
}

func (c PartCache) bytes() (n int) {
	for _, b := range c {
		n += len(b.Data)
	}
	return n
}
