package machine

import (
	"paxos/list"
	"paxos/protocol"
)

// configure passes the members in the applied list to the cores (rule 13). If
// the list does not contain members, the cores keep their initial configuration.
func (m *Machine) configure(now protocol.Time) {
	members := m.List.Members()
	if len(members.Voters) == 0 {
		return
	}
	m.ReadVoters()
	if m.Links != nil {
		m.Links.Configure(now)
	}
	m.Learner.Configure(m.Voters)
	m.chooseSources()
	if m.Acceptor != nil {
		m.Acceptor.Configure(members.All(), members.Next)
	}
	m.dropBindings()
	clear(m.learnerAcks)
	if m.Proposer != nil {
		m.Proposer.Configure(now, m.Voters)
	}
	m.newMembers = true
}

// dropBindings deletes the bindings of removed members, whose ids are never reused. An id that this
// process's list does not contain yet keeps its binding, because it may already be a voter (rule 10).
func (m *Machine) dropBindings() {
	members := m.List.Members()
	if members.Changing() {
		return
	}
	// A candidate that is behind still counts the removed voters. Until the trim point in this acceptor's
	// promises makes it catch up (rule 6), only the binding keeps it from counting a wiped one.
	if m.Acceptor != nil && m.Acceptor.TrimPoint()+1 < members.From {
		return
	}
	// Bindings belong to acceptors: proposer 1 is not acceptor 1.
	all, own := members.All(), protocol.NodeID(0)
	if m.Acceptor != nil {
		own = m.Self.ID
	}
	m.Pins.Drop(func(id protocol.NodeID) bool {
		return id < members.Next && id != own && !protocol.HasMember(all, id)
	})
}

// Seed sets servers to query in addition to the members in this process's list.
func (m *Machine) Seed(now protocol.Time, ids []protocol.NodeID) {
	m.Seeds = ids
	if m.Links != nil {
		m.Links.Configure(now)
	}
	m.chooseSources()
	m.newMembers = true // the transport must connect to them
}

// Dismiss records that this process was removed, which it may never learn from its list.
func (m *Machine) Dismiss() {
	m.dismissed = true
	m.newMembers = true
}

// Dismissed reports whether Dismiss was called.
func (m *Machine) Dismissed() bool { return m.dismissed }

// MembersChanged reports whether TakeMembers would report a change.
func (m *Machine) MembersChanged() bool { return m.newMembers }

// TakeMembers returns the members, and whether they have changed since the last call.
func (m *Machine) TakeMembers() (members list.Members, changed bool) {
	changed, m.newMembers = m.newMembers, false
	return m.List.Members(), changed
}

// Removed reports whether this list server or acceptor is no longer a member. It
// returns false for a new member that this process's list does not contain yet.
func (m *Machine) Removed() bool {
	if m.dismissed {
		return true
	}
	members := m.List.Members()
	return m.Acceptor != nil && m.Self.ID < members.Next && !protocol.HasMember(members.All(), m.Self.ID)
}

// noteLearner records the answer to a heartbeat if it is that of a learner.
func (m *Machine) noteLearner(from protocol.NodeID, a *protocol.HeartbeatAck) {
	if !protocol.HasMember(m.List.Members().Learners, from) {
		return
	}
	if m.learnerAcks == nil {
		m.learnerAcks = map[protocol.NodeID]protocol.HeartbeatAck{}
	}
	m.learnerAcks[from] = *a
}
