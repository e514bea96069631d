package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/list"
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
// It returns ErrConflict if address belongs to the member id, or to a member that was not added after it.
func (s *Server) ReplaceMember(ctx context.Context, id protocol.NodeID, address string) error {
	if err := s.change(ctx, addReplacement(id, address)); err != nil {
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

// addReplacement adds the server at address, if it can replace the member id. The server
// may be a member already, because an earlier call may have added it.
func addReplacement(id protocol.NodeID, address string) membership.Plan {
	return func(m *list.Members) (c protocol.Change, done bool, err error) {
		if !id.Valid() || id >= m.Next { // the new member could get this id, and would then be removed
			return c, false, fmt.Errorf("%w: there never was a member %d", ErrConflict, id)
		}
		for _, x := range m.All() {
			switch {
			case x.Address != address:
			case x.ID == id:
				return c, false, fmt.Errorf("%w: %s is member %d itself; use another address, or remove the member and then add the address", ErrConflict, address, id)
			case x.ID < id, protocol.HasMember(m.First, x.ID): // no earlier call has added it
				return c, false, fmt.Errorf("%w: %s is member %d already; use the address of a new server", ErrConflict, address, x.ID)
			}
		}
		return membership.AddServer(address, "")(m)
	}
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
