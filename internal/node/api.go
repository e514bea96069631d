package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"paxos/internal/node/compare"
	"paxos/internal/node/features"
	"paxos/internal/node/frontend"
	"paxos/internal/node/membership"
	"paxos/internal/transport"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
	"paxos/storage"
)

// Errors returned for requests to a [Server]. All except ErrUnknown, ErrExpired
// and ErrForgotten guarantee that the request had no effect and never will.
var (
	// ErrUnknown is returned when the command was sent to the cluster and no answer
	// arrived in time. It may have been applied, may be applied later, or never.
	ErrUnknown = frontend.ErrUnknown
	// ErrBusy is returned when too many commands are pending.
	ErrBusy = frontend.ErrBusy
	// ErrFull is returned while no majority has room on its disks. The error names the members if this server knows them.
	ErrFull = errors.New("a disk is nearly full")
	// ErrFullHere is the ErrFull of a request that only this server cannot complete, because it is below its reserve.
	ErrFullHere = fmt.Errorf("%w on this server: use another one, or free space", ErrFull)
	// ErrStopped is returned when the server is stopping or has failed.
	ErrStopped = frontend.ErrStopped
	// ErrOutOfTurn is returned when the commands of a session
	// do not follow on those that are applied or in flight.
	ErrOutOfTurn = frontend.ErrOutOfTurn
	// ErrForgotten is returned when the command of a session was applied
	// so long ago that its place in the list is no longer known.
	ErrForgotten = frontend.ErrForgotten
	// ErrExpired is returned when a session is unknown or has expired.
	ErrExpired = frontend.ErrExpired
	// ErrConflict is returned when a membership change is impossible, or impossible now,
	// and when the number of a command in a session was used for another payload.
	ErrConflict = membership.ErrConflict
	// ErrBeyondEnd is returned for a trim before an index that the list has not reached.
	ErrBeyondEnd = frontend.ErrBeyondEnd
	// ErrUnsupported is returned for a first trim or batch while a member has a state
	// machine, or is not known to understand the request. The error names the member.
	ErrUnsupported = features.ErrUnsupported
	// ErrRemoved is returned when the server was removed from the cluster.
	ErrRemoved = errors.New("this server was removed from the cluster")
	// ErrWitness is returned for all requests that a witness cannot answer.
	ErrWitness = errors.New("this server is a witness and has no state; ask another one")
	// ErrTooLong is returned when a command exceeds the size limit.
	ErrTooLong = frontend.ErrTooLong
	// ErrDiverged ends a server whose state is not the one that a majority has. The
	// server cannot be started again on the same store.
	ErrDiverged = storage.ErrDiverged
)

// ConditionError is returned if the list did not have the length in Atomic.IfLength. Nothing was appended.
type ConditionError = frontend.ConditionError

// Atomic describes an append of payloads at consecutive indexes, or of none of them.
type Atomic struct {
	// Session and First are those of Server.AppendIn; 0: the payloads have no session.
	Session protocol.SessionID
	First   protocol.Seq
	// IfLength, if not nil, is the number of values that the list must have when the payloads
	// are applied. Otherwise they fail with a *ConditionError, but use up their numbers in the session.
	IfLength *uint64
}

// Placed is the place of an applied command in the list.
type Placed = frontend.Placed

// Leader is the current leader as far as a server knows.
type Leader struct {
	ID    protocol.NodeID // 0: unknown
	Leads bool            // this server leads and may propose
}

// Member is a server of the cluster.
type Member struct {
	ID      protocol.NodeID
	Address string // host:port
	Voter   bool   // false: a learner, which is catching up unless that is its kind
	Kind    protocol.MemberKind
}

// mayLead reports whether the leadership can be transferred to m.
func (m Member) mayLead() bool { return m.Voter && m.Kind != protocol.KindWitness }

// Status is the state of a server at one moment.
type Status struct {
	Cluster protocol.ClusterID
	Self    Member
	Leads   bool
	Leader  protocol.NodeID // 0: unknown
	Ballot  protocol.Ballot // the highest promised
	Decided protocol.Instance
	Applied protocol.Instance
	Trim    protocol.Instance // votes up to here are deleted; the checkpoint covers them

	Length   uint64     // of the list, in entries, without the fragments of large values
	Front    list.Front // what was trimmed, and the policy
	Sessions int
	Waiting  int // calls at this server that wait for their answers

	FreeBytes int64 // free space on the disk; -1: unknown
	Full      bool  // commands are refused because no majority has room on its disks
	Low       bool  // this server's own disk is nearly full
	// OnlyCopy is set at a leader if the cluster has a witness, and no other
	// voter has been up to date for 10 s. Losing this server's disk may lose data.
	OnlyCopy bool

	// Stale bounds the age of this server's list: it has everything
	// that was decided longer ago. Negative: no bound is known yet. In the multicast
	// roles, it lacks the time for which the last heartbeat was on its way.
	Stale  time.Duration
	Uptime time.Duration

	CatchUp *CatchUp // nil unless this member is far behind, and fetches what it lacks

	Members  []Member // voters, including those that a change in progress removes, and learners
	First    []Member // the initial members of the cluster
	Epoch    uint64   // number of membership changes so far
	Changing bool     // a change of the voters is in progress
	Removed  bool     // this server is no longer a member

	ClusterVersion int             // the lowest version that a member can run
	Versions       []MemberVersion // of the members that have reported one

	Followers []proposer.Follower // only at the leader: the voters, as they last reported

	Links []Link // only at a list server: to its peers, without those that are too old to measure them
	// QuorumRoundTrip is the leader's round trip to a majority, as last reported. 0: unknown.
	QuorumRoundTrip time.Duration

	// Condition states whether this member can do its part. If it is "stuck" or "busy",
	// the other fields are from up to 5 s before the event loop stopped answering.
	Condition  Condition
	Conditions map[protocol.NodeID]Condition // only from Survey

	Integrity Integrity

	Store   storage.Stats
	Network transport.Stats
	Drops   map[string]uint64 // received messages that were dropped, by reason
}

// Link describes the way from a list server to a peer and back.
type Link struct {
	ID protocol.NodeID
	// RoundTrip includes all queues and the peer's event loop. It grows while no answer arrives.
	RoundTrip time.Duration
	Backlog   uint64 // bytes on their way to the peer when it last answered
	Bad       bool   // RoundTrip is a second or more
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

// Comparison contains the results of comparing a list server's state with that of the others.
type Comparison = compare.Stats

// Proposal is a payload being appended to the list for a caller that
// waits for a result, which a reader of Views computes. It has one owner
// at a time, which answers it once and does not use it afterwards:
//
//   - the event loop, from Server.Begin on, answers those that are
//     not appended, and all of them if Options.Placed is not set;
//   - Options.Placed receives those that have their index
//     in the list, and answers them with Finish or Fail.
type Proposal = frontend.Proposal

// Pending is the caller's side of a Proposal: Wait returns the answer.
type Pending = frontend.Pending

// PlacedAt returns a Proposal that has its index in the list, for tests of Options.Placed.
func PlacedAt(index uint64, payload []byte) (*Proposal, Pending) {
	return frontend.PlacedAt(index, payload)
}
