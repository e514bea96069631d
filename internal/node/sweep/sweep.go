package sweep

import (
	"errors"

	"paxos/list"
	"paxos/protocol"
)

// Sweeper follows a list. If it sees each chunk while that is in memory, it reads little from
// the disk after its first steps. The zero value is ready. It is not safe for concurrent use.
type Sweeper struct {
	sizes      sizes
	references references
}

// Step describes one call of Sweep.
type Step struct {
	Now    protocol.Time
	View   list.View
	Source list.ChunkSource
	// Exact requests a trim to the entry, which reads a chunk. Otherwise up to one chunk more is retained.
	Exact bool

	read int // bytes, so far
}

// stepBytes limits what a step reads from the disk, because checkpoints wait for it.
const stepBytes = 16 << 20

// errEnough ends a read.
var errEnough = errors.New("enough")

// Sweep returns the command that is due, or nil. more is set if the
// Sweeper has yet to read chunks. The errors are those of the Source.
func (s *Sweeper) Sweep(step Step) (c *protocol.Retain, more bool, err error) {
	front := step.View.Front()
	c = &protocol.Retain{Epoch: front.Epoch}
	c.Before, err = s.sizes.before(&step, front.Policy.MaxBytes)
	if err == nil {
		c.Fence, c.Floor, err = s.references.passable(&step)
	}
	if more = errors.Is(err, errEnough); more {
		err = nil
	}
	if c.Before <= front.First && c.Fence <= front.Fence && c.Floor <= front.Floor {
		c = nil
	}
	return c, more, err
}

// each calls visit for the blocks of a chunk, or of the tail, from an entry on.
func (s *Step) each(from uint64, visit func(first uint64, block []byte)) error {
	stored, end := from < s.View.InMemory(), (from/protocol.ChunkEntries+1)*protocol.ChunkEntries
	if stored && s.read >= stepBytes {
		return errEnough
	}
	err := s.View.Read(from, s.Source, func(first uint64, count int, block []byte) error {
		if visit(first, block); stored {
			s.read += len(block)
		}
		if first+uint64(count) == end {
			return errEnough
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}
