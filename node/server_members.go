package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/node/internal/frontend"
	"paxos/node/internal/machine"
	"paxos/node/internal/membership"
	"paxos/protocol"
)

// Seed sets servers to query in addition to the members in this server's list,
// which is outdated if the members changed while the server was down.
// Options.OnMembers is called again, so that the transport can connect to them.
func (s *Server) Seed(ids []protocol.NodeID) { s.calls.seed(ids) }

// change submits a membership change and waits until it is complete.
func (s *Server) change(ctx context.Context, plan membership.Plan) error {
	return s.request(ctx, membership.Request{Plan: plan})
}

func (s *Server) request(ctx context.Context, r membership.Request) error {
	_, err := s.call(ctx, func() *frontend.Call { return s.calls.submitChange(r) })
	return err
}

// AddMember adds the server at address as a learner, and returns when that is decided. Once the new
// server runs and has caught up, it requests its vote itself. Adding a member again has no effect.
func (s *Server) AddMember(ctx context.Context, address string) error {
	return s.change(ctx, membership.AddServer(address, ""))
}

// AddMemberAs is AddMember for a member of any kind. It returns the member, with its ID.
func (s *Server) AddMemberAs(ctx context.Context, address string, kind protocol.MemberKind) (Member, error) {
	if !kind.Valid() {
		return Member{}, fmt.Errorf("%w: there are no members of kind %q", ErrConflict, kind)
	}
	if err := s.change(ctx, membership.AddServer(address, kind)); err != nil {
		return Member{}, err
	}
	members := s.members()
	for _, m := range toMembers(&members) {
		if m.Address == address {
			return m, nil
		}
	}
	return Member{}, fmt.Errorf("%w: %s was added, and removed again", ErrConflict, address)
}

// PromoteMember makes a member of kind learner an ordinary one, and returns when that is decided.
// The member requests its vote once it has caught up. Promoting it again has no effect.
func (s *Server) PromoteMember(ctx context.Context, id protocol.NodeID) error {
	return s.change(ctx, membership.Promote(id))
}

// RemoveMember removes a server from the cluster, and returns when the server
// is no longer needed and may be shut down. Removing it again has no effect.
// It returns ErrConflict unless a majority of the remaining voters is reachable and up to date.
func (s *Server) RemoveMember(ctx context.Context, id protocol.NodeID) error {
	return s.change(ctx, membership.Remove(id))
}

// ForceRemoveMember is RemoveMember without the check of the remaining
// voters. The cluster stops until a majority of them runs.
func (s *Server) ForceRemoveMember(ctx context.Context, id protocol.NodeID) error {
	return s.request(ctx, membership.Request{Plan: membership.Remove(id), Force: true})
}

// ReplaceMember adds the server at address, waits until it votes, and then removes the member
// id. If ctx ends before that, completed steps remain, and another call continues from there.
func (s *Server) ReplaceMember(ctx context.Context, id protocol.NodeID, address string) error {
	if err := s.AddMember(ctx, address); err != nil {
		return err
	}
	for !s.votes(ctx, address) {
		select {
		case <-s.Changed():
		case <-time.After(machine.PromoteEvery):
		case <-ctx.Done():
			return fmt.Errorf("%w: server %s has not got its vote yet: %w", ErrUnknown, address, context.Cause(ctx))
		case <-s.ended:
			return ErrStopped
		}
	}
	return s.RemoveMember(ctx, id)
}

// MoveMember changes the address of a member, and returns
// when that is decided. The voters do not change.
func (s *Server) MoveMember(ctx context.Context, id protocol.NodeID, address string) error {
	return s.change(ctx, membership.Move(id, address))
}

func (s *Server) votes(ctx context.Context, address string) bool {
	st, _ := s.StatusContext(ctx)
	return slices.ContainsFunc(st.Members, func(m Member) bool { return m.Address == address && m.Voter })
}

// Dismiss informs the server that, according to a current member, it was removed from the
// cluster. It may never learn that from the list, because no member sends it messages any more.
func (s *Server) Dismiss() {
	s.calls.mailbox.do(func(protocol.Time) { s.loop.machine.Dismiss() })
}

// Transfer transfers the leadership to a server, or to any but the current
// leader if to is 0. It returns when this server knows the new leader.
func (s *Server) Transfer(ctx context.Context, to protocol.NodeID) error {
	var from protocol.NodeID
	for asked := (time.Time{}); ; {
		st, err := s.StatusContext(ctx)
		if err != nil {
			return fmt.Errorf("transfer the leadership: %w", err)
		}
		if to != 0 && !slices.ContainsFunc(st.Members, func(m Member) bool { return m.ID == to && m.mayLead() }) {
			return fmt.Errorf("%w: server %d does not vote, or is a witness", ErrConflict, to)
		}
		if to == 0 && st.Leads && !slices.ContainsFunc(st.Members, func(m Member) bool { return m.ID != st.Leader && m.mayLead() }) {
			return fmt.Errorf("%w: no other member can lead", ErrConflict)
		}
		switch {
		case to != 0 && st.Leader == to, to == 0 && from != 0 && st.Leader != 0 && st.Leader != from:
			return nil
		case st.Leader != 0 && time.Since(asked) > transferRepeat:
			from, asked = cmp.Or(from, st.Leader), time.Now()
			s.calls.transferLeadership(to)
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
