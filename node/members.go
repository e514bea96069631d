package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/list"
	"paxos/node/internal/frontend"
	"paxos/node/internal/membership"
	"paxos/protocol"
)

// firstMembers returns the initial members in the list of a new store.
func firstMembers(o Options) list.Members {
	var voters []protocol.Member
	for _, id := range o.Quorum.Members() {
		m := protocol.Member{ID: id}
		for _, named := range o.Members {
			if named.ID == id {
				m.Address = named.Address
			}
		}
		voters = append(voters, m)
	}
	return list.FirstMembers(voters)
}

// configure passes the members in the applied list to the cores (rule 13). If
// the list does not contain members, the cores keep their initial configuration.
func (m *Machine) configure(now protocol.Time) {
	members := m.List.Members()
	if len(members.Voters) == 0 {
		return
	}
	current, err := members.Membership()
	if err != nil {
		panic(fmt.Sprintf("node: rule 13: the list has impossible members: %v", err))
	}
	m.Learner.Configure(current)
	m.Learner.SetPeers(m.peers(&members))
	if m.Acceptor != nil {
		m.Acceptor.Configure(members.All(), members.Next)
	}
	m.dropBindings(&members)
	clear(m.learnerAcks)
	if m.Proposer != nil {
		m.Proposer.Configure(now, current)
	}
	m.newMembers = true
}

// dropBindings deletes the bindings of removed members, whose ids are never reused. An id that this
// process's list does not contain yet keeps its binding, because it may already be a voter (rule 10).
func (m *Machine) dropBindings(members *list.Members) {
	if members.Changing() {
		return
	}
	// Bindings belong to acceptors: proposer 1 is not acceptor 1.
	all, own := members.All(), protocol.NodeID(0)
	if m.Acceptor != nil {
		own = m.self.ID
	}
	m.Pins.Drop(func(id protocol.NodeID) bool {
		return id < members.Next && id != own && !protocol.HasMember(all, id)
	})
}

// peers returns the peers that a learner can query: those that keep the list and answer.
func (m *Machine) peers(members *list.Members) (peers []protocol.Peer) {
	role := protocol.RoleAcceptor
	if m.self.Role == protocol.RoleServer {
		role = protocol.RoleServer
	}
	ids := append(protocol.IDs(members.All()), m.Seeds...)
	slices.Sort(ids)
	witness := members.Witness()
	for _, id := range slices.Compact(ids) {
		if p := (protocol.Peer{Role: role, ID: id}); p != m.self.Peer && id != witness {
			peers = append(peers, p)
		}
	}
	return peers
}

// seed sets servers to query in addition to the members in this process's list.
func (m *Machine) seed(ids []protocol.NodeID) {
	m.Seeds = ids
	members := m.List.Members()
	m.Learner.SetPeers(m.peers(&members))
}

// Seed sets servers to query in addition to the members in this server's list,
// which is outdated if the members changed while the server was down.
// Options.OnMembers is called again, so that the transport can connect to them.
func (s *Server) Seed(ids []protocol.NodeID) { s.r.setSeeds(ids) }

func (r *runner) setSeeds(ids []protocol.NodeID) {
	r.mailbox.do(func(protocol.Time) {
		r.machine.seed(ids)
		r.machine.newMembers = true
	})
}

// TakeMembers returns the members, and whether they have changed since the last call.
func (m *Machine) TakeMembers() (members list.Members, changed bool) {
	changed, m.newMembers = m.newMembers, false
	return m.List.Members(), changed
}

// wantsCheckpoint reports whether a checkpoint is due although little was applied since the last one.
//
// A change of the voters may wait for it. The change is settled when the durable checkpoints of a
// majority of the new voters contain everything that the old voters decided.
//
// Or the witness has deleted votes while this voter was away. What this voter has applied since then
// is not durable here. If it restarted and the other voter's disk were lost, no process could lead.
func (m *Machine) wantsCheckpoint() bool {
	if m.Acceptor == nil {
		return false
	}
	members, applied, trim := m.List.Members(), m.List.Applied(), m.Acceptor.TrimPoint()
	return members.Changing() && applied+1 >= members.From && trim+1 < members.From ||
		applied >= m.witnessTrim && trim < m.witnessTrim
}

// removed reports whether this list server or acceptor is no longer a member. It
// returns false for a new member that this process's list does not contain yet.
func (m *Machine) removed() bool {
	if m.dismissed {
		return true
	}
	members := m.List.Members()
	return m.Acceptor != nil && m.self.ID < members.Next && !protocol.HasMember(members.All(), m.self.ID)
}

// requestVote asks for this learner's promotion to a voter once it
// has caught up. Before that, it could not replace a failed voter.
func (m *Machine) requestVote(now protocol.Time) {
	if m.Acceptor == nil || m.caughtUpAt == 0 || now.Sub(m.caughtUpAt) > caughtUpWithin || now < m.promoteAt {
		return
	}
	members := m.List.Members()
	waits := func(x protocol.Member) bool { return x.ID == m.self.ID && x.Kind != protocol.KindLearner }
	if slices.ContainsFunc(members.Learners, waits) && !members.Changing() {
		m.promoteAt = now.Add(promoteEvery)
		m.out.Send(protocol.GroupProposers, &protocol.Reconfigure{Change: membership.Promotion(&members, m.self.ID)})
	}
}

const (
	// caughtUpWithin is how recently a learner must have been caught up to request a vote.
	caughtUpWithin = time.Second
	// promoteEvery is the interval between two requests for a vote.
	promoteEvery = 200 * time.Millisecond
)

// change submits a membership change and waits until it is complete.
func (s *Server) change(ctx context.Context, plan membership.Plan) error {
	_, err := s.call(ctx, func() *frontend.Call { return s.r.submitChange(plan) })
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
	members := s.r.published.view.Load().members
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
func (s *Server) RemoveMember(ctx context.Context, id protocol.NodeID) error {
	return s.change(ctx, membership.Remove(id))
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
		case <-time.After(promoteEvery):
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
	s.r.mailbox.do(func(protocol.Time) { s.r.machine.dismissed, s.r.machine.newMembers = true, true })
}

// toMembers converts members for Status and Options.OnMembers.
func toMembers(members *list.Members) (all []Member) {
	for _, x := range members.All() {
		learns := protocol.HasMember(members.Learners, x.ID)
		all = append(all, Member{ID: x.ID, Address: x.Address, Voter: !learns, Kind: x.Kind})
	}
	slices.SortFunc(all, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// notifyMembers logs a change of the members and passes it to Options.OnMembers.
func (r *runner) notifyMembers() {
	members, changed := r.machine.TakeMembers()
	if !changed {
		return
	}
	all := toMembers(&members)
	if r.machine.dismissed {
		all = nil // this process must not disturb them, and may still have itself in its list
	}
	if r.OnMembers != nil {
		r.OnMembers(all)
	}
	if members.Epoch > r.notifiedEpoch {
		r.Log.Info("members", "epoch", members.Epoch, "voters", fmt.Sprint(protocol.IDs(members.Voters)),
			"learners", fmt.Sprint(protocol.IDs(members.Learners)), "changing", members.Changing())
		r.notifiedEpoch = members.Epoch
	}
	if r.machine.removed() {
		r.Log.Warn(fmt.Sprintf("this %s was removed from the cluster: it takes no part any more, and may be stopped", r.Self.Role))
	}
}
