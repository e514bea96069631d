package compare

import (
	"errors"

	"paxos/internal/base/crc"
	"paxos/list"
	"paxos/protocol"
)

// Read computes a checksum of entries that were applied earlier. It may read a chunk from the disk.
type Read struct {
	View list.View
	End  uint64 // the index after the last entry; at least 1, and at most the length of View
}

var errEnough = errors.New("all entries were read")

// Run returns the checksum, which at the end of a chunk is that of Chunks. Its errors are those of list.View.Read.
func (r Read) Run(older list.ChunkSource) (protocol.Compared, error) {
	var sum uint32
	from := (r.End - 1) / protocol.ChunkEntries * protocol.ChunkEntries
	err := r.View.Read(from, older, func(first uint64, count int, block []byte) error {
		for e := range list.WithParts(first, block) {
			if e.Erased() { // the peers may still have its value
				return list.ErrTrimmed
			}
		}
		missing := int(r.End - first)
		rest, err := protocol.SkipPayloads(block, min(count, missing))
		if err != nil {
			return err
		}
		if sum = crc.Extend(sum, block[:len(block)-len(rest)]); count >= missing {
			return errEnough
		}
		return nil
	})
	if !errors.Is(err, errEnough) {
		return protocol.Compared{}, err
	}
	return protocol.Compared{Point: Point{Subject: protocol.CompareEntries, At: r.End}, Sum: uint64(sum)}, nil
}
