package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/internal/core/health"
	"paxos/internal/node/frontend"
	"paxos/internal/node/membership"
	"paxos/internal/node/meter"
	"paxos/list"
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
	for _, m := range meter.MembersOf(&members) {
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
//
// If the old server rebuilds itself during the call, it is removed under its new id. If it may have done so before, the error is ErrConflict.
func (s *Server) ReplaceMember(ctx context.Context, id protocol.NodeID, address string) error {
	old := &replaced{id: id}
	if err := s.change(ctx, old.addReplacement(address)); err != nil {
		return err
	}
	for !s.votes(ctx, address) {
		select {
		case <-s.Changed():
		case <-time.After(health.PromoteEvery):
		case <-ctx.Done():
			return fmt.Errorf("%w: server %s has not got its vote yet: %w", ErrUnknown, address, context.Cause(ctx))
		case <-s.ended:
			return ErrStopped
		}
	}
	return s.change(ctx, old.remove)
}

// replaced is the server that a call of ReplaceMember removes. Only its plans use it, in the event loop.
type replaced struct {
	id      protocol.NodeID
	address string // empty until the call has seen the member
}

// remove is the plan that removes the server, whose id changes with each rebuild.
func (r *replaced) remove(m *list.Members) (c protocol.Change, done bool, err error) {
	if all := m.All(); r.address != "" && !protocol.HasMember(all, r.id) {
		if i := slices.IndexFunc(all, func(x protocol.Member) bool { return x.Address == r.address }); i >= 0 {
			r.id = all[i].ID
		}
	}
	return membership.Remove(r.id)(m)
}

// locate records the address of the server. If its member is gone already, it returns an error if another
// member may be the same server. The list does not record rebuilds, and keeps only the addresses of the first members.
func (r *replaced) locate(m *list.Members, replacement string) error {
	all := m.All()
	lastSeen := r.id // a rebuild has given it a higher id
	for _, x := range all {
		if x.ID == r.id {
			r.address = x.Address
		} else if x.Address == replacement { // an earlier call has found the member, and added this one
			lastSeen = x.ID
		}
	}
	if r.address != "" {
		return nil
	}
	first := slices.IndexFunc(m.First, func(x protocol.Member) bool { return x.ID == r.id })
	for _, x := range all {
		suspect := x.ID > lastSeen
		if first >= 0 {
			suspect = x.ID > r.id && x.Address == m.First[first].Address && x.Address != replacement
		}
		if suspect {
			return fmt.Errorf("%w: member %d is gone, but member %d (%s) may be the same server after a rebuild; "+
				"list the members, add %s if it is missing, and remove the old server under its present id", ErrConflict, r.id, x.ID, x.Address, replacement)
		}
	}
	return nil
}

// addReplacement adds the server at address, if it can replace r. The server
// may be a member already, because an earlier call may have added it.
func (r *replaced) addReplacement(address string) membership.Plan {
	id := r.id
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
		if err := r.locate(m, address); err != nil {
			return c, false, err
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
