package storage

import (
	"fmt"

	"paxos/acceptor"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
)

// Acceptor returns the state for acceptor.New.
func (r Restored) Acceptor() acceptor.Restored {
	return acceptor.Restored{
		Promised:   r.Promised,
		Votes:      r.Votes,
		Trim:       r.Applied,                                // decisions that are only in the log do not replace votes (rule 7)
		Pins:       protocol.NewStoreBindings(r.Pins).List(), // as many as a table holds; those of removed members may exceed that
		Recovering: r.Recovering,
	}
}

// Proposer returns the state for proposer.New.
func (r Restored) Proposer() proposer.Restored {
	return proposer.Restored{Round: r.Round, Pins: r.Pins, Applied: r.Applied}
}

// List returns the list at r.Applied, which is empty if the store has no head.
// The cores start at that instance, too, and learn the later decisions again.
func (r Restored) List(o list.Options) (*list.State, error) {
	l := list.New(o)
	if r.Head != nil {
		if err := l.Restore(r.Head); err != nil {
			return nil, err
		}
	}
	// The store's checksum cannot tell the heads of two checkpoints apart, because each ends with its own CRC.
	if l.Applied() != r.Applied {
		return nil, fmt.Errorf("%w: the list's head is for instance %s, the checkpoint for %s", ErrCorrupt, l.Applied(), r.Applied)
	}
	return l, nil
}

// CommitOutput makes the records of out durable, and then returns all its messages, including those that
// have waited for the records (rule 1). It removes both from out, and leaves out.Decided to the caller.
// It returns no message together with an error, which is out.Fatal or one of Commit.
//
// The caller must also pass the messages to all cores of its own process: the
// leader's acceptor votes like any other, and its learner needs the Accepts.
func (s *Store) CommitOutput(out *protocol.Output) ([]protocol.Send, error) {
	if out.Fatal != nil {
		return nil, out.Fatal
	}
	if err := s.commitAll(out.Records); err != nil {
		return nil, err
	}
	held := out.TakeHeld()
	sends := append(out.Now, held.Release()...)
	out.Now = nil
	out.Records = nil
	return sends, nil
}
