package node

import (
	"context"
	"errors"
	"fmt"

	"paxos/internal/core/notes"
	"paxos/internal/node/frontend"
	"paxos/list"
	"paxos/protocol"
)

// Trim drops the values below an index from all replicas, and returns the index of the first retained
// value. It works while appends are refused for lack of space, and repeating it has no effect. It returns
// ErrBeyondEnd if the list is shorter, and ErrUnsupported unless all members run a release that can trim.
func (s *Server) Trim(ctx context.Context, before uint64) (first uint64, err error) {
	front, err := s.retain(ctx, protocol.Retain{Before: before})
	return front.First, err
}

// SetRetention sets the policy by which the list is trimmed, and returns when that
// is decided. The zero policy keeps everything from then on. The errors are those of Trim.
func (s *Server) SetRetention(ctx context.Context, policy protocol.Retention) error {
	if policy.MaxAgeSeconds > protocol.MaxAgeSeconds {
		return fmt.Errorf("an age of %d seconds: the limit is %d", policy.MaxAgeSeconds, uint64(protocol.MaxAgeSeconds))
	}
	_, err := s.retain(ctx, protocol.Retain{Policy: &policy})
	return err
}

// EnableNotes returns when the list may have the engine's notes. It is for the list of a state machine.
func (s *Server) EnableNotes(ctx context.Context) error {
	if notes.Enabled(s.View().Front()) {
		return nil
	}
	_, err := s.call(ctx, s.calls.submitEnableNotes)
	return err
}

// errHasMachine is returned for a trim of the commands of a state machine, which other nodes may still need.
var errHasMachine = errors.New("the list of a state machine is trimmed only by its images")

func (s *Server) retain(ctx context.Context, command protocol.Retain) (list.Front, error) {
	if s.loop.o.Images {
		return list.Front{}, errHasMachine
	}
	if _, err := s.call(ctx, func() *frontend.Call { return s.calls.submitRetain(command) }); err != nil {
		return list.Front{}, err
	}
	return s.calls.published.view.Load().front, nil
}

// Trim is Server.Trim for a cluster of multicast roles.
func (o *Observer) Trim(ctx context.Context, before uint64) (first uint64, err error) {
	return o.server.Trim(ctx, before)
}

// SetRetention is Server.SetRetention for a cluster of multicast roles.
func (o *Observer) SetRetention(ctx context.Context, policy protocol.Retention) error {
	return o.server.SetRetention(ctx, policy)
}

// Front returns the current front of the list, with its policy, and the list's length.
func (o *Observer) Front(ctx context.Context) (front list.Front, length uint64, err error) {
	if err := o.server.Barrier(ctx); err != nil {
		return front, 0, err
	}
	now := o.server.calls.published.view.Load()
	return now.front, now.values, nil
}
