package founding

import (
	"fmt"
	"slices"
	"time"

	"paxos/internal/base/rtt"
	"paxos/internal/node/cores"
	"paxos/protocol"
	"paxos/storage"
)

// Stored is what a store has of the founding.
type Stored struct {
	Vote protocol.FoundingVote
	Lost bool // the store has a vote or an id that cannot be read
}

// Agreement is one process's part in the choice of the id. Only list servers vote.
type Agreement struct {
	cores *cores.Set

	stored Stored
	vote   protocol.FoundingVote // the stored vote, or what is to replace it
	saving bool                  // the vote was taken to be saved, and there is no result yet
	saveAt protocol.Time         // the earliest time of the next attempt

	leader   protocol.Ballot                       // the highest ballot that this server has followed
	bindings []protocol.StoreBinding               // that leader's; it leaves out disputed ones
	reports  map[protocol.NodeID]protocol.Founding // under that ballot, if it is this server's
	compared bool                                  // that leader has reported this server's id as decided

	copied  bool // see Copied
	foreign bool // a leader has reported another id; only an operator can tell which list is the right one

	reportAt protocol.Time // when the next report is due
	repeats  int           // how often the present report was sent
}

// A report is repeated with growing pauses until it has had its effect.
const firstReportPause, longestReportPause = 100 * time.Millisecond, 2 * time.Second

// saveRetry is the pause after the vote could not be saved.
const saveRetry = 10 * time.Second

// New returns the Agreement of a process. The cores must be restored.
func New(c *cores.Set, s Stored) *Agreement {
	a := &Agreement{cores: c}
	a.restore(s)
	return a
}

func (a *Agreement) restore(s Stored) {
	a.stored = s
	a.vote = s.Vote
	isVoter := protocol.HasMember(a.cores.List.Members().Voters, a.cores.Self.ID)
	a.copied = a.ID() != 0 && !a.cores.BindsOthers(a.cores.Self.ID) && !isVoter
}

// Regain takes a lost vote that could be read after all, unless a later vote has replaced it.
func (a *Agreement) Regain(vote protocol.FoundingVote) {
	if a.vote == (protocol.FoundingVote{}) {
		a.restore(Stored{Vote: vote})
		a.reportNow()
	}
}

// ID returns the id of the cluster's founding, or 0 while this process does not know it.
func (a *Agreement) ID() protocol.FoundingID { return a.vote.Decided() }

// Stored returns what the store has.
func (a *Agreement) Stored() Stored { return a.stored }

// Copied reports whether the list may be another cluster's: a tool has made
// the store, so it has no bindings, and no peer has reported its id yet.
func (a *Agreement) Copied() bool { return a.copied }

// Excluded reports whether this server takes nothing from its peers, because they are not shown to have its founding.
func (a *Agreement) Excluded() bool { return a.copied || a.foreign }

// Follow records a heartbeat that this server accepts.
func (a *Agreement) Follow(h *protocol.Heartbeat) {
	if a.leader.Less(h.Ballot) {
		a.leader = h.Ballot
		a.reports = nil
		a.compared = false
		a.reportNow()
	}
	if a.leader == h.Ballot {
		a.bindings = h.Pins
	}
}

// Step handles a server's report, which may be this server's own.
func (a *Agreement) Step(from protocol.Sender, r *protocol.Founding, out *protocol.Output) {
	if !a.cores.Combined() || from.Role != protocol.RoleServer {
		return
	}
	sameLeader := r.Leader == a.leader && !a.leader.IsZero()
	fromLeader := sameLeader && from.ID == a.leader.Proposer
	own := a.ID()
	switch theirs := r.Vote.Decided(); {
	case own.Differs(theirs) && a.copied:
		out.Fail(fmt.Errorf("%w: its list was copied from founding %s, but server %s belongs to founding %s of the same cluster id: "+
			"empty the folder, and start with --join (Options.Join)", storage.ErrForeign, own, from.ID, theirs))
	case own.Differs(theirs):
		a.foreign = a.foreign || fromLeader
	case own != 0 && own == theirs:
		a.copied = false
		a.compared = a.compared || fromLeader
	case own != 0: // the sender learns the id from an answer
	case !sameLeader: // the sender may have another list
	case theirs != 0:
		a.decide(theirs)
	case a.leader.Proposer == a.cores.Self.ID:
		a.count(from, r)
	case r.Vote.Ballot == a.leader:
		a.voteFor(r.Vote.ID)
	}
	if !r.Answer && from != a.cores.Self {
		if answer := a.ownReport(); answer != nil {
			answer.Answer = true
			a.send(from.ID, answer, out)
		}
	}
}

func (a *Agreement) decide(id protocol.FoundingID) {
	a.vote = protocol.FoundingVote{ID: id}
	a.reports = nil
	a.reportNow()
}

// voteFor votes in the leader's ballot, unless a higher one was promised or voted in (rule 2).
func (a *Agreement) voteFor(id protocol.FoundingID) {
	if a.vote.Ballot.Less(a.leader) && !a.leader.Less(a.cores.Promised()) {
		a.vote = protocol.FoundingVote{ID: id, Ballot: a.leader}
	}
}

// count is the leader's part of both steps.
func (a *Agreement) count(from protocol.Sender, r *protocol.Founding) {
	members := a.cores.List.Members()
	voters, err := members.Membership()
	// A leader that is catching up may not know the voters yet (rule 13), and a wiped store has lost its vote (rule 10).
	knowsVoters := err == nil && a.cores.Leading()
	bound := slices.Contains(a.bindings, protocol.StoreBinding{Acceptor: from.ID, Store: from.Store})
	if !knowsVoters || !bound {
		return
	}
	if a.reports == nil {
		a.reports = map[protocol.NodeID]protocol.Founding{}
	}
	a.reports[from.ID] = *r
	var promised, voted protocol.Tally
	highest := protocol.FoundingVote{ID: protocol.FoundingID(max(a.leader.Incarnation, 1))} // random
	for _, id := range voters.All().Members() {
		report := a.reports[id]
		if report.Promised {
			promised = voters.Add(promised, id)
		}
		if report.Vote.Ballot == a.leader {
			voted = voters.Add(voted, id)
		}
		if highest.Ballot.Less(report.Vote.Ballot) {
			highest = report.Vote
		}
	}
	switch applied := a.cores.List.Applied(); {
	case voters.Covers(voted, applied):
		a.decide(a.vote.ID)
	case voters.Covers(promised, applied):
		a.voteFor(highest.ID)
	}
}

func (a *Agreement) reportNow() {
	a.reportAt = 0
	a.repeats = 0
}

// Report sends this server's vote, if that is due. It needs no timer, because
// heartbeats cause turns. seeds are servers to ask in addition to the members.
func (a *Agreement) Report(now protocol.Time, seeds []protocol.NodeID, out *protocol.Output) {
	awaitsLeader := a.leader.IsZero() && !a.copied // a copied store follows no leader before its id is confirmed
	if a.compared || !a.cores.Combined() || awaitsLeader || now < a.reportAt {
		return
	}
	report := a.ownReport()
	if report == nil {
		return
	}
	a.reportAt = now.Add(rtt.BackOff(firstReportPause, longestReportPause, a.repeats))
	a.repeats++
	leader := a.leader.Proposer
	to := []protocol.NodeID{leader}
	if toAll := a.copied || leader == a.cores.Self.ID; toAll {
		to = append(protocol.IDs(a.cores.AllMembers()), seeds...)
	}
	for _, id := range to {
		a.send(id, report, out)
	}
}

// ownReport returns this server's report, or nil while its vote is not durable (rule 1).
func (a *Agreement) ownReport() *protocol.Founding {
	if a.ID() == 0 && a.vote != a.stored.Vote {
		return nil
	}
	promised := a.cores.Promised() == a.leader && !a.stored.Lost // a lost vote must not look like no vote (rule 14)
	return &protocol.Founding{Vote: a.vote, Leader: a.leader, Promised: promised}
}

// send sends a report once the promise in it is durable (rule 1). A peer needs no
// promise with a decided id, so an idle restart writes nothing; see the machine's logRestored.
func (a *Agreement) send(to protocol.NodeID, r *protocol.Founding, out *protocol.Output) {
	send := protocol.Send{To: protocol.GroupAcceptors, Only: protocol.Peer{Role: protocol.RoleServer, ID: to}, Msg: r}
	if r.Vote.Decided() != 0 && to != a.cores.Self.ID {
		out.Now = append(out.Now, send)
		return
	}
	out.Persist(nil, send)
}

// TakeUnsaved returns a vote that must be saved, or nil. The caller reports the result with Saved.
func (a *Agreement) TakeUnsaved(now protocol.Time) *protocol.FoundingVote {
	if a.vote == a.stored.Vote || a.saving || now < a.saveAt {
		return nil
	}
	a.saving = true
	return new(a.vote)
}

// Saved reports that a vote is durable, or why it is not.
func (a *Agreement) Saved(now protocol.Time, v protocol.FoundingVote, err error) {
	a.saving = false
	if err != nil {
		a.saveAt = now.Add(saveRetry)
		return
	}
	a.stored.Vote = v
	a.reportNow()
}
