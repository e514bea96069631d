package survey

import (
	"errors"
	"fmt"

	"paxos/internal/core/section"
	"paxos/list"
	"paxos/protocol"
)

// Sizer is a survey that finds the sizes of values, as a retention policy counts them. Its replica
// keeps the values after the acceptor's last chunk. Of a chunk it fetches only the header, so each
// of its values gets their mean size. It asks for one chunk at a time, because the acceptor reads all of it.
type Sizer struct {
	*Survey
	indexes []uint64
	sizes   []float64      // of the first indexes
	chunks  map[uint64]int // the uncompressed sizes that have arrived, by number
	asked   uint64         // the chunk that is awaited, if retryAt is not 0
	retryAt protocol.Time
	err     error
}

// NewSizer returns a Sizer that begins with the first Tick.
func NewSizer(cfg Config) *Sizer {
	s := New(cfg)
	s.replica.list = list.New(list.Options{Members: cfg.First})
	return &Sizer{Survey: s, chunks: map[uint64]int{}}
}

// Want replaces the indexes of the values to measure.
func (s *Sizer) Want(indexes []uint64) {
	s.indexes = indexes
	s.sizes = nil
}

// Complete reports whether all wanted sizes are known.
func (s *Sizer) Complete() bool { return len(s.sizes) == len(s.indexes) }

// Sizes returns the sizes of the wanted values in bytes, and 0 for a trimmed one.
func (s *Sizer) Sizes() []float64 { return s.sizes }

// Err returns an error if the list or a chunk cannot be read.
func (s *Sizer) Err() error { return errors.Join(s.Survey.Err(), s.err) }

// Step handles a message, which may be meant for another process.
func (s *Sizer) Step(now protocol.Time, from protocol.Sender, msg protocol.Message, out *protocol.Output) {
	s.Survey.Step(now, from, msg, out)
	p, ok := msg.(*protocol.Piece)
	if !ok || s.retryAt == 0 || from.Peer != peer(s.replica.source.ID) || p.Kind != protocol.BlobChunk || p.Number != s.asked || p.Offset != 0 {
		return
	}
	bytes, ok := section.RawBytes(p.Data)
	if !ok || bytes > list.MaxRawChunk {
		s.err = fmt.Errorf("acceptor %s has no intact chunk %d", from.ID, p.Number)
		return
	}
	s.chunks[p.Number] = int(bytes)
	s.retryAt = 0
}

// Tick is like Survey.Tick, whose interval also serves for the retries.
func (s *Sizer) Tick(now protocol.Time, out *protocol.Output) (next protocol.Time) {
	next = s.Survey.Tick(now, out)
	view := s.replica.list.View()
	for !s.Complete() {
		size, known := s.size(now, view, s.indexes[len(s.sizes)], out)
		if !known {
			break
		}
		s.sizes = append(s.sizes, size)
	}
	return next
}

// size returns the size of a value, or requests what is missing for that.
func (s *Sizer) size(now protocol.Time, view list.View, index uint64, out *protocol.Output) (bytes float64, known bool) {
	switch {
	case index >= view.Values(): // the replica is still being copied
		return 0, false
	case index < view.Front().First:
		return 0, true
	}
	chunk := view.ChunkOfValue(index)
	if chunk >= view.InMemory()/protocol.ChunkEntries {
		found := errors.New("found")
		err := view.ReadValues(index, nil, func(_ uint64, e list.Entry) error {
			bytes = float64(protocol.PayloadSize(len(e.Payload)))
			return found
		})
		return bytes, errors.Is(err, found)
	}
	if total, ok := s.chunks[chunk]; ok {
		return float64(total) / protocol.ChunkEntries, true
	}
	if chunk != s.asked || now >= s.retryAt {
		s.asked = chunk
		s.retryAt = now.Add(chunkRetry)
		source := peer(s.replica.source.ID)
		out.SendTo(source, &protocol.Fetch{Target: source, Kind: protocol.BlobChunk, Number: chunk, Length: section.Start})
	}
	return 0, false
}

// chunkRetry is the time after which a request for a chunk is repeated. The acceptor may have to read 16 MiB for each.
const chunkRetry = 4 * repeatEvery
