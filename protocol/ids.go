package protocol

import (
	"fmt"
	"time"
)

// NodeID identifies a process within its role. IDs start at 1; 0 means none.
type NodeID uint32

// Valid reports whether id can identify a process.
func (id NodeID) Valid() bool { return id != 0 }

func (id NodeID) String() string { return fmt.Sprintf("%d", uint32(id)) }

// StoreID identifies a store. It is chosen at random when the store is formatted, so
// that a store that was wiped or swapped is detected (rule 10). A copy has the same id; an older
// one is detected by its Progress. 0 means none.
type StoreID uint64

func (s StoreID) String() string { return fmt.Sprintf("%016x", uint64(s)) }

// ClusterID identifies a cluster. Every message carries it, so clusters can share a network.
type ClusterID uint64

func (c ClusterID) String() string { return fmt.Sprintf("%016x", uint64(c)) }

// Instance is the number of a slot in the replicated log. Instances start at 1; 0 means none.
type Instance uint64

func (i Instance) String() string { return fmt.Sprintf("%d", uint64(i)) }

// Role is the role of a process.
type Role uint8

// The roles. A list server is acceptor, proposer and learner at once.
const (
	RoleClient Role = iota + 1
	RoleProposer
	RoleAcceptor
	RoleLearner
	RoleServer
)

// Valid reports whether r is one of the roles.
func (r Role) Valid() bool { return r >= RoleClient && r <= RoleServer }

var roleNames = [...]string{"", "client", "proposer", "acceptor", "learner", "server"}

func (r Role) String() string {
	if !r.Valid() {
		return fmt.Sprintf("role(%d)", uint8(r))
	}
	return roleNames[r]
}

// Votes reports whether processes of role r have an acceptor.
func (r Role) Votes() bool { return r == RoleAcceptor || r == RoleServer }

// Group is a multicast group.
type Group uint8

// The groups, one for each multicast role.
const (
	GroupClients Group = iota
	GroupProposers
	GroupAcceptors
	GroupLearners
	Groups = 4 // the number of groups
)

var groupNames = [Groups]string{"clients", "proposers", "acceptors", "learners"}

func (g Group) String() string {
	if g >= Groups {
		return fmt.Sprintf("group(%d)", uint8(g))
	}
	return groupNames[g]
}

// Time is a reading of the process's monotonic clock, in nanoseconds from an
// arbitrary start. Cores receive the time as an argument; they never read a clock.
type Time int64

// Add returns t+d.
func (t Time) Add(d time.Duration) Time { return t + Time(d) }

// Sub returns t-u.
func (t Time) Sub(u Time) time.Duration { return time.Duration(t - u) }

// GroupOf returns the multicast group that processes of role r listen to. List servers
// receive the messages of all groups, because their transport addresses peers, not groups.
func GroupOf(r Role) Group {
	switch r {
	case RoleClient:
		return GroupClients
	case RoleProposer:
		return GroupProposers
	case RoleAcceptor:
		return GroupAcceptors
	}
	return GroupLearners
}

// Joins returns the groups that processes of role r join. The message flow in the
// package comment shows which role sends what to which group.
func (r Role) Joins() []Group {
	switch r {
	case RoleClient:
		return []Group{GroupClients}
	case RoleProposer:
		return []Group{GroupProposers, GroupAcceptors, GroupLearners}
	case RoleAcceptor:
		return []Group{GroupAcceptors}
	case RoleLearner:
		return []Group{GroupAcceptors, GroupLearners}
	}
	return nil
}
