package engine

import (
	"context"
	"fmt"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/core/health"
	"paxos/internal/node"
	"paxos/internal/node/compare"
	"paxos/internal/node/meter"
	"paxos/internal/sys/config"
	"paxos/internal/transport"
	"paxos/internal/transport/stream"
	"paxos/protocol"
)

// NodeID is the number of a node in the cluster, from 1.
type NodeID = protocol.NodeID

// Member is a node of the cluster. Its fields are:
//
//	ID       its NodeID
//	Address  its Options.Self
//	Voter    false for a node that is catching up, and for a KindLearner
//	Kind     its MemberKind
type Member = node.Member

// Status describes a node at one point in time. Its fields are:
//
//	Cluster    the ClusterID
//	Self       this node, as a Member
//	Leads      whether this node leads
//	Leader     the NodeID of the leader; 0: unknown
//	Stale      upper bound on the age of this node's list; negative: unknown
//	CatchUp    while this node is far behind: the Percent that is done, and the time that is Left; otherwise nil
//	Uptime     time since the start
//	Waiting    number of calls that wait for their answers
//
//	Members    the voters and the learners
//	First      the initial members
//	Epoch      number of changes of the members so far
//	Changing   whether a change of the voters is in progress
//	Removed    whether this node is no longer a member
//	Followers  at the leader: how far each voter is
//	Links      for each peer that measures it: the RoundTrip, the Backlog in bytes, and whether the link is Bad
//
//	QuorumRoundTrip  the leader's round trip to a majority; 0: unknown
//
//	ClusterVersion  the lowest version of the engine that a member can run
//	Versions        each member's version, and whether it is too old to catch up
//
//	Condition   ConditionOK, or why this node cannot do its part
//
//	FreeBytes  free space on the disk; -1: unknown
//	Low        whether this node's disk is nearly full
//	Full       whether commands are refused, because no majority has room
//	OnlyCopy   at a leader beside a witness: whether no other node has the newest commands
//	Integrity  damage in the store, and its repair
//
//	Length     number of entries in the list
//	Front      what was trimmed from a list without a machine
//	Sessions   number of open sessions
//	Ballot     the highest ballot that this node has promised
//	Decided    the last Instance that it knows to be decided
//	Applied    the last Instance in its list; MachineFigures has the position of the machine
//	Trim       the last Instance whose vote is deleted
//	Store      counters of the store
//	Network    counters of the connections
//	Drops      received messages that were dropped, by reason
//
// "go doc paxos/internal/node/meter Status" shows their types.
type Status = meter.Status

// Types of the fields of Status and Figures. go doc shows their own fields in the
// packages below paxos/internal, as in "go doc paxos/internal/node/meter Link".
type (
	CatchUp       = stats.Progress      // Status.CatchUp
	MemberVersion = meter.MemberVersion // Status.Versions
	Link          = meter.Link          // Status.Links
	Integrity     = meter.Integrity     // Status.Integrity
	NetworkStats  = transport.Stats     // Status.Network
	CatchUps      = meter.CatchUps      // Figures.CatchUps
	Comparison    = compare.Stats       // Figures.Compared
	ClientFigures = meter.ClientFigures // Figures.Client, which is nil in an engine
	Histograms    = meter.Histograms    // Figures.Histograms
	Counts        = stats.Counts        // each of the Histograms
)

// Condition is ConditionOK, or names why a node cannot do its part. It is a string; docs/servers/overview.md
// lists the values. Its method Problem returns a description with the remedy.
type Condition = node.Condition

// ConditionOK is the Condition of a node that can do its part.
const ConditionOK = node.ConditionOK

// Figures contains the metrics of a node; "go doc paxos/internal/node/meter Figures" lists them.
type Figures = meter.Figures

// PeerStatus describes the connection to another node; "go doc paxos/internal/transport/stream PeerStatus" lists its fields.
type PeerStatus = stream.PeerStatus

// Timing contains the intervals of heartbeats and elections. Its fields are:
//
//	Heartbeat    between a leader's heartbeats; default 50 ms
//	ElectionMin  shortest silence before a node runs for leader; default 500 ms
//	ElectionMax  longest such silence; default 800 ms
//
// If only some are set, the others follow: ElectionMin is ten heartbeats or 500 ms, but at most 5/8 of
// ElectionMax; ElectionMax is 8/5 of ElectionMin; Heartbeat is at most a fifth of ElectionMin.
type Timing = node.Timing

// MemberKind is the kind of a Member; the zero value is an ordinary one.
type MemberKind = protocol.MemberKind

// ClusterID identifies a cluster.
type ClusterID = protocol.ClusterID

// Instance is the number of a decision. One decision contains many commands.
type Instance = protocol.Instance

// The kinds of members.
const (
	// KindLearner is a member that replicates everything and serves reads, but does not vote until
	// PromoteMember is called. It never delays or endangers the others, so it may be far away.
	KindLearner = protocol.KindLearner
	// KindWitness is a member that votes but has no state; see Options.Witness.
	KindWitness = protocol.KindWitness
)

// Stale returns Status().Stale at a lower cost.
func (e *Engine) Stale() time.Duration {
	if !e.hasJoined() {
		return -1
	}
	return e.node.Stale()
}

// Status returns the status of the node. After the end, it is the zero Status. If the
// node does not answer for 10 s, it is an earlier one with the Condition "stuck".
func (e *Engine) Status() Status {
	if !e.hasJoined() {
		return Status{}
	}
	return e.node.Status()
}

// StatusContext is Status with a limit: a node whose disk is slow may answer late. The error is that
// of ctx, ErrStopped after the end, or ErrBusy if too many calls are pending. The Status includes the Members.
func (e *Engine) StatusContext(ctx context.Context) (Status, error) {
	if err := e.ready(ctx); err != nil {
		return Status{}, fmt.Errorf("status: %w", err)
	}
	st, err := e.node.StatusContext(ctx)
	if err != nil {
		return st, fmt.Errorf("status: %w", err)
	}
	return st, nil
}

// Figures returns the metrics of the node, or false if there are none yet. It waits for about a second at most,
// and then returns older ones. Package engine/metrics exports them, and those of MachineFigures, to Prometheus.
// After the end, it returns the last ones, for a node that neither leads nor votes, with the Condition "stopped" or "failed".
func (e *Engine) Figures() (Figures, bool) {
	if !e.hasJoined() {
		return Figures{}, false
	}
	f, known := e.node.Figures()
	if f.Condition == health.Stopped && e.failed.Load() {
		f.Condition = health.Failed
	}
	return f, known
}

// Peers returns the status of the connections to the other nodes.
func (e *Engine) Peers() []PeerStatus {
	if !e.hasJoined() {
		return nil
	}
	return e.transport.Peers()
}

// Members returns the voters and the learners, as far as this node
// knows. After a Read, it includes all changes made before the Read.
func (e *Engine) Members() []Member { return e.Status().Members }

// AddMember adds the node at an address (host:port, its Options.Self) as a
// learner, and returns when that is decided. Start that node with Join; once its machine
// has caught up, it requests its vote itself. Adding a member again has no effect.
// As in Options.Self, the default port is 5000. AddMemberAs also returns the ID of the node.
func (e *Engine) AddMember(ctx context.Context, address string) error {
	if err := e.readyToChange(ctx); err != nil {
		return err
	}
	address, err := dialable(address)
	if err != nil {
		return err
	}
	return tagged(e.node.AddMember(ctx, address))
}

// AddMemberAs is AddMember for a node of any kind: KindLearner, KindWitness, or "" for an ordinary one. It
// returns the new member, with its ID, or ErrConflict if the address is that of a member of another kind.
func (e *Engine) AddMemberAs(ctx context.Context, address string, kind MemberKind) (Member, error) {
	if err := e.readyToChange(ctx); err != nil {
		return Member{}, err
	}
	address, err := dialable(address)
	if err != nil {
		return Member{}, err
	}
	member, err := e.node.AddMemberAs(ctx, address, kind)
	return member, tagged(err)
}

// PromoteMember makes a KindLearner an ordinary member, and returns when that is decided. The node
// requests its vote once it has caught up. Promoting it again has no effect.
func (e *Engine) PromoteMember(ctx context.Context, id NodeID) error {
	if err := e.readyToChange(ctx); err != nil {
		return err
	}
	return tagged(e.node.PromoteMember(ctx, id))
}

// dialable returns an address in the form of Options.Self.
func dialable(address string) (string, error) {
	s, err := config.ParseServer(address, config.DefaultPort)
	if err != nil {
		return "", tagged(fmt.Errorf("%w: address %q: %w", ErrConflict, config.WithoutPassword(address), err))
	}
	return s.Address(), nil
}

// RemoveMember removes a node from the cluster, and returns when the node
// is no longer needed and may be stopped. Removing it again has no effect.
//
// Before a voter is removed, a majority of the remaining voters must confirm that they are reachable
// and up to date. If they do not within 2 s, or twice Timing.ElectionMax if that is longer, the error
// is ErrConflict and names the missing members.
func (e *Engine) RemoveMember(ctx context.Context, id NodeID) error {
	if err := e.readyToChange(ctx); err != nil {
		return err
	}
	return tagged(e.node.RemoveMember(ctx, id))
}

// ForceRemoveMember is RemoveMember without the check of the remaining voters. Until a majority of
// them runs, the cluster can neither apply commands nor undo the removal, and the call does not complete.
func (e *Engine) ForceRemoveMember(ctx context.Context, id NodeID) error {
	if err := e.readyToChange(ctx); err != nil {
		return err
	}
	return tagged(e.node.ForceRemoveMember(ctx, id))
}

// ReplaceMember adds the node at an address, waits until it votes, and then removes
// another, like RemoveMember. After an error, completed steps remain, whatever its outcome is; calling it again continues.
// The address must be that of a new node, or of one that was added after id (ErrConflict).
// To keep the address, call RemoveMember and then AddMember.
//
// If the old node rebuilds its store during the call, it is removed under its new ID. If it may have done so before, the error is ErrConflict.
func (e *Engine) ReplaceMember(ctx context.Context, id NodeID, address string) error {
	if err := e.readyToChange(ctx); err != nil {
		return err
	}
	address, err := dialable(address)
	if err != nil {
		return err
	}
	return taggedUnknown(e.node.ReplaceMember(ctx, id, address))
}

// Transfer transfers the leadership to a node, or if to is 0 to any node but the
// current leader. It returns when this node knows that the new leader leads.
//
// The leader stays until the successor's machine has caught up. If the successor does not answer for 2 s, the error is ErrConflict.
// The successor can still lose the election, as when a disk stalls. After ErrUnknown, check who leads.
func (e *Engine) Transfer(ctx context.Context, to NodeID) error {
	if err := e.readyToChange(ctx); err != nil {
		return err
	}
	return taggedUnknown(e.node.Transfer(ctx, to))
}
