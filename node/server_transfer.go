package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/node/internal/frontend"
	"paxos/node/internal/machine"
	"paxos/protocol"
)

// Transfer transfers the leadership to a server, or to any but the current leader if to is 0. It returns
// when this server knows the new leader. It returns ErrUnknown if the target may have led in the meantime.
func (s *Server) Transfer(ctx context.Context, to protocol.NodeID) error {
	t := &transfer{to: to}
	for {
		refusal, err := ask(ctx, s, func(now protocol.Time) error {
			if ctx.Err() != nil { // the caller may have returned
				return nil
			}
			return t.attempt.Refuse(t.step(now, s.loop.machine))
		})
		if err != nil {
			return fmt.Errorf("transfer the leadership: %w", err)
		}
		if refusal != nil || t.done {
			return refusal
		}
		select {
		case <-time.After(transferPoll):
		case <-ctx.Done():
			return fmt.Errorf("transfer the leadership: %w", context.Cause(ctx))
		case <-s.ended:
			return ErrStopped
		}
	}
}

const (
	transferPoll = 5 * time.Millisecond
	// The request may be lost, or another server may become leader first.
	transferRepeat = time.Second
)

// transfer is a request to transfer the leadership.
type transfer struct {
	to      protocol.NodeID // 0: any server but from
	from    protocol.NodeID // the first leader that was seen
	attempt frontend.Attempt
	sentAt  time.Time // not by the loop's clock, which stands still while the cluster sleeps
	done    bool
}

// step sends the request if that is due. It runs in the event loop, so
// that the request goes to the leader that it has checked, and not to a successor.
func (t *transfer) step(now protocol.Time, m *machine.Machine) error {
	members := toMembers(new(m.List.Members()))
	leader := m.Leader()
	switch {
	case t.to != 0 && !slices.ContainsFunc(members, func(x Member) bool { return x.ID == t.to && x.mayLead() }):
		return fmt.Errorf("%w: server %d does not vote, or is a witness", ErrConflict, t.to)
	case t.to == 0 && m.Leading() && !slices.ContainsFunc(members, func(x Member) bool { return x.ID != leader && x.mayLead() }):
		return fmt.Errorf("%w: no other member can lead", ErrConflict)
	case leader == 0:
		return nil
	}
	t.from = cmp.Or(t.from, leader)
	if leader == t.to || t.to == 0 && leader != t.from {
		t.done = true
		return nil
	}
	if err := t.attempt.Unfulfilled("leader", uint64(m.Proposer.LeaderBallot().Round)); err != nil {
		return err
	}
	if time.Since(t.sentAt) > transferRepeat {
		t.sentAt = time.Now()
		t.attempt.Send()
		m.TransferLeadership(now, t.to)
	}
	return nil
}
