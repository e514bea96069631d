package acceptor

import (
	"bytes"
	"fmt"

	"paxos/protocol"
)

// Acceptor is the core of one acceptor. It is not safe for concurrent use.
type Acceptor struct {
	cfg      Config
	maxSpans int // the most spans with which an Accepted fits a datagram

	// The durable state. The paper's acceptor has the first two.
	promised protocol.Ballot         // the highest ballot promised or voted in; never decreases (rule 2)
	votes    voteTable               // for each instance above the trim point, the vote with the highest ballot
	bindings *protocol.StoreBindings // the store from which each acceptor votes (rule 10)

	unloggedPromise protocol.Ballot   // the restored promise, until a Prepare has been recorded
	lastApplied     protocol.Instance // the last decided instance that this process has applied

	heartbeatBallot protocol.Ballot // the ballot of the last acknowledged Heartbeat
	storeConfirmed  bool            // the owner of heartbeatBallot knows this acceptor by its current store
	clusterFull     bool            // the leader has no majority with disk space, so it needs votes on nearly full disks

	members       []protocol.Member // voters and learners, if Configure was called
	firstUnusedID protocol.NodeID   // no member has ever had this id or a higher one
	pages         pagesInFlight
	trimReports   trimReports

	answerOnly protocol.Peer      // the leader that alone needs the answer to the next Accept; zero: all learners need it
	lastDirect *protocol.Accepted // the last answer that only one process gets

	leader      protocol.Ballot // the ballot of the last active leader or candidate; zero: none, or contact was lost
	heardAt     protocol.Time   // when a leader or candidate was last heard
	transferred protocol.Ballot // the highest ballot whose owner has stepped down
	diskLow     bool            // this process's disk is nearly full
	recovering  bool            // votes may be lost, so no Promise is sent (rule 14)
	stopped     bool            // after out.Fail: no more promises or votes

	stats Stats
}

// Stats contains counters since the start and the current size of the vote table.
type Stats struct {
	Voted        uint64 // votes cast
	Repeated     uint64 // Accepts answered with an earlier vote
	Pages        uint64 // pages of promises sent
	Refused      uint64 // Prepares, Accepts and Heartbeats with too low a ballot
	Forgotten    uint64 // Accepts at or below the trim point
	Beyond       uint64 // Accepts beyond MaxOpen
	Full         uint64 // Accepts beyond MaxVoteBytes, or for which the disk is too full
	Removed      uint64 // PreVotes and Prepares from removed list servers
	Unvouched    uint64 // Accepts in ballots whose owner did not confirm this store
	Conflicts    uint64 // Accepts with a second value in a ballot: a violation of rule 3
	PinConflicts uint64 // received bindings that contradict a known one, including this acceptor's own
	Open         int    // current number of votes
	Bytes        int    // their current size, in bytes
	// Conflict describes the first of Conflicts, or is nil if there was none.
	Conflict error
}

// New returns an acceptor with the state restored from its store. It returns
// an error if an acceptor must not run with the configuration or that state.
func New(cfg Config, r Restored) (*Acceptor, error) {
	cfg = cfg.withDefaults()
	if err := cfg.check(); err != nil {
		return nil, err
	}
	a := &Acceptor{cfg: cfg, maxSpans: spansWithin(cfg.PageBytes), promised: r.Promised, votes: newVoteTable(r.Trim), lastApplied: r.Trim, recovering: r.Recovering}
	a.unloggedPromise = r.Promised
	if err := a.restoreVotes(r.Votes); err != nil {
		return nil, err
	}
	if err := a.restoreBindings(r.Pins); err != nil {
		return nil, err
	}
	return a, nil
}

func (a *Acceptor) restoreVotes(votes []protocol.Vote) error {
	for _, v := range votes {
		if a.promised.Less(v.Ballot) { // even by trimmed votes: a vote is a promise too (rule 2)
			a.promised = v.Ballot
		}
		if v.Instance <= a.votes.trim {
			continue
		}
		held := a.votes.get(v.Instance)
		if held != nil && held.Ballot == v.Ballot && !bytes.Equal(held.Value, v.Value) {
			return fmt.Errorf("acceptor %d: its store holds two values for instance %d in ballot %s",
				a.cfg.Self.ID, v.Instance, v.Ballot)
		}
		if held == nil || held.Ballot.Less(v.Ballot) {
			a.votes.put(&protocol.Voted{Vote: v})
		}
	}
	if far := a.votes.beyond(a.cfg.MaxOpen); far > a.cfg.MaxOpen {
		return fmt.Errorf("acceptor %d: its store holds %d votes that are more than %d above its trim point %d",
			a.cfg.Self.ID, far, a.cfg.MaxOpen, a.votes.trim)
	}
	return nil
}

// Step handles a message, also one from the proposer of its own process. It ignores messages that are not for an
// acceptor. A vote refers to the bytes of m, so the caller must never reuse the buffer that m was decoded from.
//
// An Accept gets no vote, and no answer, until a Heartbeat of its ballot has arrived whose Pins name this acceptor's
// store (rule 10). That holds again after each restart. [Stats.Unvouched] counts such Accepts; the leader repeats them.
func (a *Acceptor) Step(now protocol.Time, from protocol.Sender, m protocol.Message, out *protocol.Output) {
	if a.stopped {
		return
	}
	switch m := m.(type) {
	case *protocol.Accept:
		a.accept(now, from, m, out)
		a.answerOnly = protocol.Peer{} // AnswerOnly covers one Accept, even if that gets no vote
	case *protocol.Prepare:
		a.prepare(now, from, m, out)
	case *protocol.Heartbeat:
		a.heartbeat(now, from, m, out)
	case *protocol.PreVote:
		a.preVote(now, from, m, out)
	case *protocol.TransferLeadership:
		a.onTransferLeadership(from, m)
	case *protocol.StoreMismatch:
		a.onStoreMismatch(from, m, out)
	}
}

// Trim deletes the votes up to and including upTo. The caller guarantees that this process's
// own durable checkpoint contains the list up to upTo (rule 7). The trim point never decreases.
// An acceptor that is never trimmed stops voting; see Config.MaxVoteBytes.
func (a *Acceptor) Trim(upTo protocol.Instance) {
	a.votes.trimTo(upTo)
	a.Learned(upTo)
}

// Learned records that this process has applied the decided instances up
// to upTo. Answers to heartbeats report this instance. It never decreases.
func (a *Acceptor) Learned(upTo protocol.Instance) { a.lastApplied = max(a.lastApplied, upTo) }

// Configure sets the current members, both voters and learners, and the lowest id
// that was never used. The acceptor need not know who votes, because other processes
// count its votes. But a list server that was removed, and has not learned it yet,
// must not disturb the cluster: its PreVotes and Prepares are ignored. That is always
// safe, and since ids are never reused, the server will never be a member again.
func (a *Acceptor) Configure(members []protocol.Member, next protocol.NodeID) {
	a.members = members
	a.firstUnusedID = next
	a.trimReports.configure(members, a.cfg.Self.ID)
}

// removed reports whether a message is from a server that is no longer a member.
// An unknown server is not treated as removed: it may know a newer membership.
func (a *Acceptor) removed(from protocol.Sender) bool {
	if from.Role != protocol.RoleServer || !a.gone(from.ID) {
		return false
	}
	a.stats.Removed++
	return true
}

// gone reports whether id belonged to a member that was removed.
func (a *Acceptor) gone(id protocol.NodeID) bool {
	return id < a.firstUnusedID && !protocol.HasMember(a.members, id)
}

// Recovering reports whether the acceptor may have lost votes; see Restored.
func (a *Acceptor) Recovering() bool { return a.recovering }

// HeardLeader reports whether the acceptor has followed a leader since it was restored.
// That leader has completed phase 1 in a ballot that is not below the restored promise.
func (a *Acceptor) HeardLeader() bool { return !a.heartbeatBallot.IsZero() }

// Recovered lets the acceptor send promises again. The caller guarantees
// that no lost vote above the trim point can matter any more (rule 14).
func (a *Acceptor) Recovered() { a.recovering = false }

// Regain is Recovered for an acceptor whose store has turned out to be whole. all has every vote and
// binding of that store. The votes are recorded again, so a promise waits until they are durable (rule 1).
// It does nothing if the acceptor has bound a wiped store meanwhile, whose promises it would vouch for (rule 10).
func (a *Acceptor) Regain(all Restored, out *protocol.Output) {
	if a.contradicts(a.cfg.Self, all.Pins) {
		return
	}
	if err := a.restoreVotes(all.Votes); err != nil {
		a.fail(err, out)
		return
	}
	for v := range a.votes.from(a.votes.trim + 1) {
		out.Persist([]protocol.Record{&protocol.Voted{Vote: *v}})
	}
	a.learnBindings(all.Pins, out)
	a.Recovered()
}

// SetLow sets whether this process's disk is nearly full. The acceptor reports that to the
// leader, and continues to promise. It votes only while the leader's heartbeats have Full.
func (a *Acceptor) SetLow(low bool) { a.diskLow = low }

// Promised returns the highest promised ballot, or the zero Ballot if
// there is none. Votes count as promises, even trimmed ones.
func (a *Acceptor) Promised() protocol.Ballot { return a.promised }

// TrimPoint returns the instance up to which votes are deleted, or 0 if none are.
func (a *Acceptor) TrimPoint() protocol.Instance { return a.votes.trim }

// VotesAbove returns the votes for the instances above i in ascending
// order. The values are shared and must not be modified.
func (a *Acceptor) VotesAbove(i protocol.Instance) []protocol.Vote {
	var votes []protocol.Vote
	for v := range a.votes.from(i + 1) {
		votes = append(votes, *v)
	}
	return votes
}

// Pins returns the known bindings in ascending order, including
// the acceptor's own. The slice is never modified.
func (a *Acceptor) Pins() []protocol.StoreBinding { return a.bindings.List() }

// Stats returns the counters.
func (a *Acceptor) Stats() Stats {
	s := a.stats
	s.Open, s.Bytes = len(a.votes.sorted), a.votes.bytes
	return s
}

// sendNack informs the owner of ballot b that a higher one was promised, once per burst
// of its messages. The answer promises nothing, so it need not wait for the disk.
func (a *Acceptor) sendNack(to protocol.Peer, b protocol.Ballot, out *protocol.Output) {
	a.stats.Refused++
	if n := len(out.Now); n > 0 {
		if last, ok := out.Now[n-1].Msg.(*protocol.Nack); ok && last.Ballot == b && last.Promised == a.promised {
			return
		}
	}
	out.Now = append(out.Now, reply(to, &protocol.Nack{Ballot: b, Promised: a.promised}))
}

// reply returns an answer to one proposer. On a network
// that only has groups, the other proposers receive it too.
func reply(to protocol.Peer, m protocol.Message) protocol.Send {
	return protocol.Send{To: protocol.GroupProposers, Only: to, Msg: m}
}

// fail stops this acceptor permanently.
func (a *Acceptor) fail(err error, out *protocol.Output) {
	a.stopped = true
	out.Fail(err)
}
