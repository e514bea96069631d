package node

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"paxos/internal/node/frontend"
	"paxos/internal/node/meter"
	"paxos/protocol"
)

// A command of an earlier run of a server can be decided at any later time: it may wait in a connection, or be
// a minority's vote that some future leader recovers. No barrier excludes that. But the list skips the commands
// of a session that it has evicted, and never reuses its id. There is no command that closes a session, and
// a new one would need a new store format. So the server opens unused sessions until its old ones are evicted,
// which all releases apply alike. An idle peer may lose its session, too, and then opens another.

const (
	// evictStep is the number of sessions that are opened at once. It is far below
	// protocol.MaxSessions, so that a session that is in use does not become the oldest.
	evictStep = protocol.MaxSessions / 16
	// evictRounds suffices to replace all sessions three times: a late command makes its session the newest again.
	evictRounds = 3 * protocol.MaxSessions / evictStep
)

// Settle returns when each command that this server has begun without a client's session, also in an earlier run, is
// decided or will never be applied. After a Barrier, View has those that are applied. Settle is for servers
// whose clients have no sessions, because the first call may evict them.
func (s *Server) Settle(ctx context.Context) error {
	if _, err := s.call(ctx, s.calls.submitDrain); err != nil {
		return err
	}
	if s.evicting.Acquire(ctx, 1) != nil {
		return frontend.Ended(ctx)
	}
	defer s.evicting.Release(1)
	if s.evicted {
		return nil
	}
	err := s.evictEarlierSessions(ctx)
	s.evicted = err == nil
	return err
}

// evictEarlierSessions returns when the list has no session in which an earlier run has sent a command.
func (s *Server) evictEarlierSessions(ctx context.Context) error {
	// A command is sent only after the opening of its session is decided, so the barrier finds all of them.
	if err := s.Barrier(ctx); err != nil {
		return err
	}
	earlier, err := ask(ctx, s, s.earlierSessions)
	for round := 0; err == nil && len(earlier) > 0; round++ {
		if round == evictRounds {
			return fmt.Errorf("%w: session %d may be from before this node's start, and is still in use: try again", ErrBusy, earlier[0])
		}
		if err := s.openUnused(ctx); err != nil {
			return err
		}
		var left []protocol.SessionID
		left, err = ask(ctx, s, s.earlierSessions)
		earlier = slices.DeleteFunc(earlier, func(id protocol.SessionID) bool { return !slices.Contains(left, id) })
	}
	return err
}

// earlierSessions must run in the event loop.
func (s *Server) earlierSessions(protocol.Time) []protocol.SessionID {
	members := s.loop.machine.List.Members()
	var ids []protocol.NodeID
	for _, m := range meter.MembersOf(&members) {
		ids = append(ids, m.ID)
	}
	return s.loop.machine.Frontend.EarlierSessions(ids)
}

// openUnused opens evictStep sessions.
func (s *Server) openUnused(ctx context.Context) error {
	var opening errgroup.Group
	for range evictStep {
		opening.Go(func() error {
			_, err := s.call(ctx, s.calls.submitOpenUnused)
			return err
		})
	}
	return opening.Wait()
}
