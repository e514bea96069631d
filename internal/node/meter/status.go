package meter

import (
	"cmp"
	"slices"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/core/control"
	"paxos/internal/core/health"
	"paxos/internal/transport"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
	"paxos/storage"
)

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

	CatchUp *stats.Progress // nil unless this member is far behind, and fetches what it lacks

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
	Condition health.Condition

	Integrity Integrity

	Store   storage.Stats
	Network transport.Stats
	Drops   map[string]uint64 // received messages that were dropped, by reason
}

// Member is a server of the cluster.
type Member struct {
	ID      protocol.NodeID
	Address string // host:port
	Voter   bool   // false: a learner, which is catching up unless that is its kind
	Kind    protocol.MemberKind
}

// Link describes the way from a list server to a peer and back.
type Link struct {
	ID protocol.NodeID
	// RoundTrip includes all queues and the peer's event loop. It grows while no answer arrives.
	RoundTrip time.Duration
	Backlog   uint64 // bytes on their way to the peer when it last answered
	Bad       bool   // RoundTrip is a second or more
}

// MembersOf converts the members in a list, in the order of their ids.
func MembersOf(members *list.Members) (all []Member) {
	for _, x := range members.All() {
		learns := protocol.HasMember(members.Learners, x.ID)
		all = append(all, Member{ID: x.ID, Address: x.Address, Voter: !learns, Kind: x.Kind})
	}
	slices.SortFunc(all, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// Integrity describes the damage to a process's store, and its repair.
type Integrity struct {
	// Recovering is set while the process may have lost votes, and takes no part in elections.
	Recovering bool
	// Damaged is the number of parts that wait for a repair: chunks, images, and the checkpoint.
	Damaged int
	// Repairs is the number of repaired parts and salvaged logs in the life of the store, and of the rebuilds in its folder.
	Repairs uint64
	// ScrubbedAt is when the scrubber last ended a full pass; zero if it never has.
	ScrubbedAt time.Time
	// Problem describes what the process waits for, and the way out; empty if there is nothing.
	Problem string
	// NeedsOperator is set if the Problem cannot end by itself.
	NeedsOperator bool
	// RebuiltAt is when a rebuild last replaced the store; zero if none has.
	RebuiltAt time.Time
}

// MemberVersion is what a member last reported of its version. docs/reference/upgrade.md lists the versions.
type MemberVersion struct {
	ID      protocol.NodeID
	Version int  // of its release
	TooOld  bool // Version is below the cluster's, so the member cannot catch up until it is upgraded
}

// VersionsOf returns the versions of those members that have reported one.
func VersionsOf(members []Member, reports control.VersionReports) (all []MemberVersion) {
	for _, m := range members {
		if r, known := reports[m.ID]; known {
			all = append(all, MemberVersion{ID: m.ID, Version: int(r.Runs), TooOld: r.Runs < control.OldestVersion})
		}
	}
	return all
}
