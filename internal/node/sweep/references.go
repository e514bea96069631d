package sweep

import (
	"cmp"
	"maps"
	"math"
	"time"

	"paxos/internal/core/large"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// references knows which chunks have data of which large values.
type references struct {
	next   uint64 // the first entry that was not read
	floor  uint64 // chunks has none below it
	chunks map[uint64]*fragmentChunk
}

// fragmentChunk is a chunk with fragments.
type fragmentChunk struct {
	unreferenced int           // fragments
	seenAt       protocol.Time // when the last fragment was read
	neededBy     uint64        // the last chunk with a reference to it
}

// abandonedAfter is how long the fence waits for the value that follows its fragments. If
// the value comes later, its session expires, and its client learns that it must try again.
const abandonedAfter = 20 * time.Second

// passable returns how far the fence and the floor may rise, or zeros if no fragments hold them back.
func (r *references) passable(s *Step) (fence, floor uint64, err error) {
	v, front := s.View, s.View.Front()
	if v.Length()-v.Values() == front.Floor*protocol.ChunkEntries-v.ValuesBefore(front.Floor) { // none are retained
		*r = references{next: v.Length()}
		return 0, 0, nil
	}
	if r.floor < front.Floor {
		r.floor = front.Floor
		maps.DeleteFunc(r.chunks, func(chunk uint64, _ *fragmentChunk) bool { return chunk < r.floor })
	}
	first := v.ChunkOfValue(front.First)
	for r.next = max(r.next, front.Floor*protocol.ChunkEntries); r.next < v.Length(); {
		chunk := r.next / protocol.ChunkEntries
		if end := (chunk + 1) * protocol.ChunkEntries; len(r.chunks) == 0 && end <= v.Length() && v.ValuesBefore(chunk+1)-v.ValuesBefore(chunk) == protocol.ChunkEntries {
			r.next = end // before the first fragment, there is nothing to refer to
			continue
		}
		err := s.each(r.next, func(first uint64, block []byte) { r.add(s.Now, first, block) })
		if storage.IsDamage(err) && chunk < first { // its values are trimmed, but later ones may refer to it
			r.addFragment(s.Now, chunk).unreferenced = math.MaxInt
			r.next = (chunk + 1) * protocol.ChunkEntries
		} else if err != nil {
			return 0, 0, err
		}
	}

	for fence = max(front.Fence, front.Floor); fence < first; fence++ {
		if c := r.chunks[fence]; c != nil && c.unreferenced > 0 && s.Now.Sub(c.seenAt) < abandonedAfter {
			break
		}
	}
	// The view has all references to the chunks below its fence, because no later ones are accepted.
	for floor = front.Floor; floor < front.Fence; floor++ {
		if c := r.chunks[floor]; c != nil && c.neededBy >= first {
			break
		}
	}
	if fence == front.Floor {
		fence = 0 // it would pass nothing
	}
	return fence, floor, nil
}

func (r *references) add(now protocol.Time, first uint64, block []byte) {
	for e := range list.WithParts(first, block) {
		r.next = e.Index + 1
		switch chunk := e.Index / protocol.ChunkEntries; {
		case e.Fragment():
			r.addFragment(now, chunk)
		case large.IsReference(e.Payload):
			for _, fragment := range large.FragmentsOf(e) {
				if c := r.chunks[fragment/protocol.ChunkEntries]; c != nil {
					c.unreferenced--
					c.neededBy = chunk
				}
			}
		}
	}
}

func (r *references) addFragment(now protocol.Time, chunk uint64) *fragmentChunk {
	if r.chunks == nil {
		r.chunks = map[uint64]*fragmentChunk{}
	}
	c := cmp.Or(r.chunks[chunk], new(fragmentChunk))
	c.unreferenced++
	c.seenAt, r.chunks[chunk] = now, c
	return c
}
