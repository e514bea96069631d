package machine

import (
	"fmt"
	"slices"
	"time"

	"paxos/internal/base/rtt"
	"paxos/internal/core/version"
	"paxos/protocol"
	"paxos/storage"
)

// Two list servers have the same protocol.FoundingID only if one's list is a prefix of the other's.
//
// The id is not a command in the list, because earlier releases could then no longer use the store. The voters
// choose it in one Paxos instance of its own, which borrows the ballot of the leader and the promises of its
// election. There is one message, which reports the sender's vote:
//
//  1. When a majority has reported under its promise, the leader votes: for the id with the highest ballot,
//     or for a new one. A follower that sees the leader's vote casts the same.
//  2. When a majority has reported that vote, the id is decided.
//
// A vote or a decision is taken only from a server that follows the same ballot. Ballots are random,
// and the bindings determine which leader a server follows (trust.go), so that server has the same list.
type founding struct {
	vote   protocol.FoundingVote // Parts.SavedFounding, or what is to replace it
	saving bool                  // the vote was taken to be saved, and there is no result yet
	saveAt protocol.Time         // the earliest time of the next attempt

	leader   protocol.Ballot                       // the highest that this server has followed
	bindings []protocol.StoreBinding               // that leader's; it leaves out disputed ones
	reports  map[protocol.NodeID]protocol.Founding // under that ballot, if it is this server's
	compared bool                                  // that leader has reported this server's id as decided

	// copied is set while the list may be another cluster's: a tool has made
	// the store, so it has no bindings, and no peer has reported its id yet.
	copied  bool
	foreign bool // a leader has reported another id; only an operator can tell which list is the right one

	reportAt protocol.Time
	repeats  int // of the report
}

// A report is repeated with growing pauses until it has had its effect.
const firstReportPause, longestReportPause = 100 * time.Millisecond, 2 * time.Second

// saveRetry is the pause after the vote could not be saved.
const saveRetry = 10 * time.Second

func (m *Machine) restoreFounding() {
	if !m.Version.Has(version.Founding) {
		m.SavedFounding = protocol.FoundingVote{} // it stays in the store
	}
	m.founding.vote = m.SavedFounding
	m.founding.copied = m.Founding() != 0 && !m.BindsOthers(m.self.ID) && !protocol.HasMember(m.List.Members().Voters, m.self.ID)
}

// RegainFounding ends LostFounding with the vote that the store has, unless a later one has replaced it.
func (m *Machine) RegainFounding(saved protocol.FoundingVote) {
	if m.founding.vote != (protocol.FoundingVote{}) {
		return
	}
	m.SavedFounding = saved
	m.LostFounding = false
	m.restoreFounding()
	m.founding.reportNow()
}

// Founding returns the id of the cluster's founding, or 0 while this process does not know it.
func (m *Machine) Founding() protocol.FoundingID { return m.founding.vote.Decided() }

// Excluded reports whether this server takes nothing from its peers, because they are not shown to have its founding.
func (m *Machine) Excluded() bool { return m.founding.copied || m.founding.foreign }

// admitByFounding handles a report, and returns whether any other message may go to the cores.
func (m *Machine) admitByFounding(from protocol.Sender, msg protocol.Message) bool {
	if report, ok := msg.(*protocol.Founding); ok {
		if m.Combined() && from.Role == protocol.RoleServer {
			m.stepFounding(from, report)
		}
		return false
	}
	return !m.Excluded()
}

// follow records a heartbeat that this server accepts.
func (f *founding) follow(h *protocol.Heartbeat) {
	if f.leader.Less(h.Ballot) {
		f.leader = h.Ballot
		f.reports = nil
		f.compared = false
		f.reportNow()
	}
	if f.leader == h.Ballot {
		f.bindings = h.Pins
	}
}

func (f *founding) reportNow() {
	f.reportAt = 0
	f.repeats = 0
}

func (m *Machine) stepFounding(from protocol.Sender, r *protocol.Founding) {
	f := &m.founding
	sameLeader := r.Leader == f.leader && !f.leader.IsZero()
	fromLeader := sameLeader && from.ID == f.leader.Proposer
	own := m.Founding()
	switch theirs := r.Vote.Decided(); {
	case own.Differs(theirs) && f.copied:
		m.out.Fail(fmt.Errorf("%w: its list was copied from founding %s, but server %s belongs to founding %s of the same cluster id: "+
			"empty the folder, and start with --join (Options.Join)", storage.ErrForeign, own, from.ID, theirs))
	case own.Differs(theirs):
		f.foreign = f.foreign || fromLeader
	case own != 0 && own == theirs:
		f.copied = false
		f.compared = f.compared || fromLeader
	case own != 0, !sameLeader:
	case theirs != 0:
		f.decide(theirs)
	case f.leader.Proposer == m.self.ID:
		m.countFounding(from, r)
	case r.Vote.Ballot == f.leader:
		m.voteForFounding(r.Vote.ID)
	}
	if !r.Answer && from != m.self {
		if answer := m.foundingReport(); answer != nil {
			answer.Answer = true
			m.sendFounding(from.ID, answer)
		}
	}
}

func (f *founding) decide(id protocol.FoundingID) {
	f.vote = protocol.FoundingVote{ID: id}
	f.reports = nil
	f.reportNow()
}

// voteForFounding votes in the leader's ballot, unless a higher one was promised or voted in (rule 2).
func (m *Machine) voteForFounding(id protocol.FoundingID) {
	if f := &m.founding; f.vote.Ballot.Less(f.leader) && !f.leader.Less(m.Promised()) {
		f.vote = protocol.FoundingVote{ID: id, Ballot: f.leader}
	}
}

// countFounding is the leader's part of both steps.
func (m *Machine) countFounding(from protocol.Sender, r *protocol.Founding) {
	f := &m.founding
	members := m.List.Members()
	voters, err := members.Membership()
	// A leader that is catching up may not know the voters yet (rule 13), and a wiped store has lost its vote (rule 10).
	if err != nil || !m.Leading() || !slices.Contains(f.bindings, protocol.StoreBinding{Acceptor: from.ID, Store: from.Store}) {
		return
	}
	if f.reports == nil {
		f.reports = map[protocol.NodeID]protocol.Founding{}
	}
	f.reports[from.ID] = *r
	var promised, voted protocol.Tally
	highest := protocol.FoundingVote{ID: protocol.FoundingID(max(f.leader.Incarnation, 1))} // random
	for _, id := range voters.All().Members() {
		report := f.reports[id]
		if report.Promised {
			promised = voters.Add(promised, id)
		}
		if report.Vote.Ballot == f.leader {
			voted = voters.Add(voted, id)
		}
		if highest.Ballot.Less(report.Vote.Ballot) {
			highest = report.Vote
		}
	}
	switch {
	case voters.Covers(voted, m.List.Applied()):
		f.decide(f.vote.ID)
	// Clients send the id back to any server, and an earlier release would refuse an event id that contains it.
	case voters.Covers(promised, m.List.Applied()) && !m.Features.Vetoed(version.Founding):
		m.voteForFounding(highest.ID)
	}
}

// lacksFounding reports whether a member is known to run a release without founding ids.
func (m *Machine) lacksFounding(id protocol.NodeID) bool {
	return m.Features.Lacks(id, version.Founding)
}

// reportFounding sends this server's vote, if that is due. It needs no timer, because heartbeats cause turns.
func (m *Machine) reportFounding(now protocol.Time) {
	f := &m.founding
	if f.compared || !m.Combined() || !m.Version.Has(version.Founding) || now < f.reportAt || f.leader.IsZero() && !f.copied {
		return
	}
	report := m.foundingReport()
	if report == nil {
		return
	}
	f.reportAt = now.Add(rtt.BackOff(firstReportPause, longestReportPause, f.repeats))
	f.repeats++
	to := []protocol.NodeID{f.leader.Proposer}
	if f.copied || f.leader.Proposer == m.self.ID || m.Founding() == 0 && m.lacksFounding(f.leader.Proposer) {
		to = append(protocol.IDs(m.AllMembers()), m.Seeds...)
	}
	for _, id := range slices.DeleteFunc(to, m.lacksFounding) {
		m.sendFounding(id, report)
	}
}

// foundingReport returns this server's report, or nil while its vote is not durable (rule 1).
func (m *Machine) foundingReport() *protocol.Founding {
	f := &m.founding
	if m.Founding() == 0 && f.vote != m.SavedFounding {
		return nil
	}
	promised := m.Promised() == f.leader && !m.LostFounding // a lost vote must not look like no vote (rule 14)
	return &protocol.Founding{Vote: f.vote, Leader: f.leader, Promised: promised}
}

// sendFounding sends a report once the promise in it is durable (rule 1). A peer
// needs no promise with a decided id, so an idle restart writes nothing; see logRestored.
func (m *Machine) sendFounding(to protocol.NodeID, r *protocol.Founding) {
	send := protocol.Send{To: protocol.GroupAcceptors, Only: protocol.Peer{Role: protocol.RoleServer, ID: to}, Msg: r}
	if r.Vote.Decided() != 0 && to != m.self.ID {
		m.out.Now = append(m.out.Now, send)
		return
	}
	m.out.Persist(nil, send)
}

// TakeFounding returns a vote that must be saved, or nil. The caller reports the result with FoundingSaved.
func (m *Machine) TakeFounding(now protocol.Time) *protocol.FoundingVote {
	f := &m.founding
	if f.vote == m.SavedFounding || f.saving || now < f.saveAt {
		return nil
	}
	f.saving = true
	return new(f.vote)
}

// FoundingSaved reports that a vote is durable, or why it is not.
func (m *Machine) FoundingSaved(now protocol.Time, v protocol.FoundingVote, err error) {
	f := &m.founding
	f.saving = false
	if err != nil {
		f.saveAt = now.Add(saveRetry)
		return
	}
	m.SavedFounding = v
	f.reportNow()
}
