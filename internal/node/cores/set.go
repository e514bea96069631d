package cores

import (
	"fmt"
	"slices"

	"paxos/acceptor"
	"paxos/internal/node/features"
	"paxos/learner"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
)

// Set has the cores of a process, the members for which they are configured, and the versions that limit what it may send.
// Its methods work for every role: they return the zero value if the process lacks a core.
type Set struct {
	Self protocol.Sender // this process, with its store

	Acceptor *acceptor.Acceptor // only in acceptors and list servers
	Proposer *proposer.Proposer // only in proposers and list servers
	Learner  *learner.Learner
	List     *list.State
	Pins     *protocol.StoreBindings // the store of each acceptor (rule 10), shared by all cores

	SessionsOnly bool // the list keeps no entries

	Voters     protocol.Membership // as in the applied list
	FullVoters []protocol.Member   // those of them that may lead
	Seeds      []protocol.NodeID   // servers to query in addition to the members in the list

	Features *features.Table // the versions of the others; nil in learners
}

// StepCores passes a message to the three roles of Paxos. Each ignores what does not concern it.
// hasRoom is false if the disk is too full for the values in the message.
func (c *Set) StepCores(now protocol.Time, from protocol.Sender, msg protocol.Message, hasRoom bool, out *protocol.Output) {
	if c.Acceptor != nil {
		c.Acceptor.Step(now, from, msg, out)
	}
	if c.Proposer != nil {
		c.Proposer.Step(now, from, msg, out)
	}
	if hasRoom { // the acceptor abstains by itself
		c.Learner.Step(now, from, msg, out)
	}
}

// KeepsEntries reports whether this process keeps the list's entries, and
// not only its sessions and members, which are all that a proposer needs.
func (c *Set) KeepsEntries() bool { return !c.SessionsOnly }

// ChunkCount returns the number of chunks that this process stores for a list of the given length.
func (c *Set) ChunkCount(length uint64) uint64 {
	if !c.KeepsEntries() {
		return 0
	}
	return length / protocol.ChunkEntries
}

// Combined reports whether this process is proposer, acceptor and learner at once, as a list server is.
func (c *Set) Combined() bool { return c.Acceptor != nil && c.Proposer != nil }

// ReadVoters updates Voters and FullVoters. The applied list must have members.
func (c *Set) ReadVoters() {
	members := c.List.Members()
	voters, err := members.Membership()
	if err != nil {
		panic(fmt.Sprintf("node: rule 13: the list has impossible members: %v", err))
	}
	c.Voters = voters
	c.FullVoters = members.FullVoters()
}

// AllMembers returns the voters and the learners in the applied list.
func (c *Set) AllMembers() []protocol.Member {
	members := c.List.Members()
	return members.All()
}

// Peers returns the other processes that keep the list, and so can be queried for it.
func (c *Set) Peers() (peers []protocol.Peer) {
	role := protocol.RoleAcceptor
	if c.Self.Role == protocol.RoleServer {
		role = protocol.RoleServer
	}
	members := c.List.Members()
	ids := append(protocol.IDs(members.All()), c.Seeds...)
	slices.Sort(ids)
	witness := members.Witness()
	for _, id := range slices.Compact(ids) {
		if p := (protocol.Peer{Role: role, ID: id}); p != c.Self.Peer && id != witness {
			peers = append(peers, p)
		}
	}
	return peers
}

// HasHistory reports whether this process has a decision or a vote.
func (c *Set) HasHistory() bool {
	return c.List.Applied() > 0 || c.Acceptor != nil && c.Acceptor.Stats().Open > 0
}

// BindsOthers reports whether this process, which has the given id, has bound the store of another process.
func (c *Set) BindsOthers(self protocol.NodeID) bool {
	return slices.ContainsFunc(c.Pins.List(), func(b protocol.StoreBinding) bool {
		return c.Acceptor == nil || b.Acceptor != self
	})
}

// Leading reports whether this process's proposer leads.
func (c *Set) Leading() bool { return c.Proposer != nil && c.Proposer.Leading() }

// Leader returns the leader that this process's proposer knows.
func (c *Set) Leader() protocol.NodeID {
	if c.Proposer == nil {
		return 0
	}
	return c.Proposer.Leader()
}

// Ballot returns the ballot of this process's own proposer.
func (c *Set) Ballot() protocol.Ballot {
	if c.Proposer == nil {
		return protocol.Ballot{}
	}
	return c.Proposer.Ballot()
}

// Followers returns the voters as they last reported to this process, if it leads.
func (c *Set) Followers() []proposer.Follower {
	if c.Proposer == nil {
		return nil
	}
	return c.Proposer.Followers()
}

// Candidacies returns the number of ballots that this process has begun.
func (c *Set) Candidacies() uint64 {
	if c.Proposer == nil {
		return 0
	}
	return c.Proposer.Stats().Candidacies
}

// Promised returns the ballot that this process's acceptor has promised, durable or not.
func (c *Set) Promised() protocol.Ballot {
	if c.Acceptor == nil {
		return protocol.Ballot{}
	}
	return c.Acceptor.Promised()
}

// TrimPoint returns the instance up to which this process's acceptor has deleted its votes.
func (c *Set) TrimPoint() protocol.Instance {
	if c.Acceptor == nil {
		return 0
	}
	return c.Acceptor.TrimPoint()
}

// MayBeDecided returns the highest instance that may be decided as far as this process knows.
// A node that was elected while its list is behind receives no watermark but its own, so the
// instances reported in its promises count too: the image that it needs may cover all of them.
func (c *Set) MayBeDecided() protocol.Instance {
	if c.Proposer == nil {
		return c.Learner.Watermark()
	}
	return max(c.Learner.Watermark(), c.Proposer.Reported())
}

// Counters returns the counters of the cores, as the fields of a log line.
func (c *Set) Counters() (fields []any) {
	if c.Proposer != nil {
		s := c.Proposer.Stats()
		fields = append(fields, "candidacies", s.Candidacies, "retransmitted", s.Retransmitted,
			"submits_too_long", s.TooLong, "strangers", s.Mismatches, "disputed", s.Disputed)
	}
	if c.Acceptor != nil {
		s := c.Acceptor.Stats()
		fields = append(fields, "abstained", s.Beyond+s.Full+s.Unvouched, "refused", s.Refused, "pin_conflicts", s.PinConflicts)
	}
	return fields
}
