package sweep

import (
	"slices"
	"sort"

	"paxos/list"
	"paxos/protocol"
)

// sizes has the sizes of the last closed chunks, as far back as a limit of bytes reaches.
type sizes struct {
	first  uint64  // number of the first chunk
	starts []int64 // offsets of the chunks and of their end, in bytes from any origin
}

func (z *sizes) end() uint64 { return z.first + uint64(len(z.starts)) - 1 }

// before returns the index of the first value that fits a limit, or any lower one if all do.
func (z *sizes) before(s *Step, limit uint64) (uint64, error) {
	if limit == 0 {
		z.starts = nil
		return 0, nil
	}
	tail, err := s.size(s.View.Length() / protocol.ChunkEntries)
	room := int64(min(limit, 1<<62)) - tail // for closed chunks
	if err == nil {
		err = z.cover(s, room)
	}
	if err != nil {
		return 0, err
	}
	// The chunks from z.first+fit on fit. If not even the tail does, that is one more than its number.
	end := z.starts[len(z.starts)-1]
	fit := sort.Search(len(z.starts), func(i int) bool { return end-z.starts[i] <= room })
	if fit == 0 {
		return 0, nil
	}
	chunk, excess := z.first+uint64(fit-1), end-z.starts[fit-1]-room
	z.first, z.starts = chunk, z.starts[fit-1:]
	before := s.View.ValuesBefore(chunk)
	if !s.Exact {
		return before, nil
	}
	s.read = 0 // this read ends the work
	err = s.each(chunk*protocol.ChunkEntries, func(_ uint64, block []byte) {
		for len(block) > 0 && excess > 0 {
			if !protocol.StartsWithFragment(block) {
				before++
			}
			_, rest, _ := protocol.NextPayload(block)
			excess, block = excess-int64(len(block)-len(rest)), rest
		}
	})
	return before, err
}

// cover adds the chunks that were closed since the last step, and then older ones until they exceed room.
func (z *sizes) cover(s *Step, room int64) error {
	floor, tail := s.View.Front().Floor, s.View.Length()/protocol.ChunkEntries
	if z.starts == nil || z.end() <= floor {
		z.first, z.starts = tail, []int64{0}
	}
	if z.first < floor {
		z.first, z.starts = floor, z.starts[floor-z.first:]
	}
	for z.end() < tail {
		size, err := s.size(z.end())
		if err != nil {
			return err
		}
		z.starts = append(z.starts, z.starts[len(z.starts)-1]+size)
	}
	var older []int64
	defer func() {
		if slices.Reverse(older); len(older) > 0 {
			z.starts = append(older, z.starts...)
		}
	}()
	for start, end := z.starts[0], z.starts[len(z.starts)-1]; z.first > floor && end-start <= room; z.first-- {
		size, err := s.size(z.first - 1)
		if err != nil {
			return err
		}
		start -= size
		older = append(older, start)
	}
	return nil
}

// size returns the size of a chunk, or of the tail. A stored chunk is not decompressed.
func (s *Step) size(chunk uint64) (bytes int64, err error) {
	if first := chunk * protocol.ChunkEntries; first >= s.View.InMemory() {
		err = s.each(first, func(_ uint64, block []byte) { bytes += int64(len(block)) })
		return bytes, err
	}
	if s.read >= stepBytes {
		return 0, errEnough
	}
	encoded, err := s.Source.Chunk(chunk)
	if err != nil {
		return 0, err
	}
	if encoded == nil {
		return 0, list.ErrTrimmed
	}
	s.read += max(len(encoded), 4<<10)
	info, err := list.PeekChunk(encoded)
	return int64(info.RawBytes), err
}
