package proposer

import (
	"math/rand/v2"
	"time"

	"paxos/proposer/internal/admission"
	"paxos/protocol"
)

// state is a proposer's progress towards leadership.
type state uint8

const (
	standby    state = iota // follows a leader, or waits for one
	preVoting               // asks the acceptors whether they miss a leader
	preparing               // phase 1 under its own ballot
	catchingUp              // phase 1 is complete, but the list is behind a trim point (rule 6)
	leading                 // phase 2
)

func (s state) String() string {
	return [...]string{"standby", "pre-vote", "preparing", "catching up", "leading"}[s]
}

// Proposer is the protocol core of a proposer. It is not safe for concurrent use.
type Proposer struct {
	cfg     Config
	rng     *rand.Rand
	started bool
	state   state
	applied protocol.Instance // last applied instance

	round    uint64          // the highest round ever recorded for this proposer (rule 3)
	ballot   protocol.Ballot // the ballot of this proposer's last candidacy
	highest  protocol.Ballot // the highest ballot seen from any other proposer
	bindings bindings
	members  protocol.Membership // the voters in the applied state
	election election
	phase1   phase1
	lead     leadership
	admit    *admission.Admission
	tooLong  uint64 // membership changes that do not fit a value
	stats    Stats

	recipients []protocol.NodeID // see SetRecipients

	founded bool          // a leader was heard, or this proposer was one
	foundAt protocol.Time // when the wait for the other founders ends; 0: it has not begun

	// These outlast a candidacy, because its answers may.
	pageWait   time.Duration // the wait before a Prepare is repeated
	preparedAt protocol.Time // when resendPrepare last sent a Prepare
}

// election is the state of a proposer that is not elected.
type election struct {
	leader      protocol.Ballot // of the current leader; zero: none
	timeoutAt   protocol.Time   // standby: end of the election timeout
	delayed     bool            // see DelayCandidacy
	pause       time.Duration   // see ExpectPauses
	failures    int             // failed candidacies since there was a leader
	contest     contest
	transferred protocol.Ballot // the highest one whose owner has transferred the leadership
	hungUp      bool            // the connection from the leader has ended since it was last heard
	resumed     bool            // Resumed has already extended the timeout for this leader

	round       uint64         // of the pre-vote: identifies the attempt; old answers do not count
	interrupted uint64         // pre-votes that a leader's message has ended
	granted     protocol.Tally // acceptors that have granted the pre-vote
	attempts    int            // PreVotes sent in this attempt
	resendAt    protocol.Time
	restartAt   protocol.Time // when the answers received so far are too old to count
}

// phase1 collects the promises of one ballot (Lamport 2001, phase 1; van
// Renesse and Altinbuken 2015, the scout).
type phase1 struct {
	bound    protocol.Tally      // acceptors with durable bindings when the Prepare leaves (rule 10)
	next     []protocol.Instance // by member index: where the acceptor's next page must start
	repeated []protocol.Instance // by member index: the last page that was requested again after a wait
	done     protocol.Tally      // acceptors that have delivered all pages
	answered protocol.Tally      // acceptors that have delivered a page, and with it their bindings
	more     protocol.Tally      // acceptors to ask for their next page at the next Flush
	votes    votes

	roundDurable bool // a Promise or the own Prepare has arrived, so the round is on disk
	founding     bool // a majority has promised, but the candidate waits for the others; see awaitsFounders

	attempts  int           // calls of resendPrepare since a page last counted
	resendAt  protocol.Time // when the missing pages are requested again
	timeoutAt protocol.Time // when the wait for the next page ends
	timeout   time.Duration // how long the candidate waits for a page
	beganAt   protocol.Time
	took      time.Duration // the time until a majority had delivered a page; 0: it has not
}

// jitter returns a random duration from low to high.
func (p *Proposer) jitter(low, high time.Duration) time.Duration {
	return low + time.Duration(p.rng.Int64N(int64(high-low)+1))
}

// isOwn reports whether b is a ballot of this run of the process.
func (p *Proposer) isOwn(b protocol.Ballot) bool {
	return b.Proposer == p.cfg.Self.ID && b.Incarnation == p.cfg.Incarnation
}

// start sets the time of the first candidacy. It is early, because a new cluster should soon have
// a leader. Before that time, an existing leader sends a heartbeat, or is found by the pre-vote.
func (p *Proposer) start(now protocol.Time) {
	if !p.started {
		p.started = true
		p.election.timeoutAt = now.Add(p.jitter(0, p.cfg.startupMax))
	}
}

// mayLead reports whether this proposer may lead. A witness never does. A list server that was
// removed, or is not a voter yet, must not disturb the cluster. One that is being removed
// may lead until the change is settled: it may be the only one that knows of the
// change, and no other process could then inform the new voters.
func (p *Proposer) mayLead() bool {
	return !p.cfg.Witness && (p.cfg.Self.Role != protocol.RoleServer || p.members.All().Contains(p.cfg.Self.ID))
}

// promisers returns the acceptors whose promises the leadership is based on.
func (p *Proposer) promisers() protocol.Tally { return p.lead.quorum &^ p.bindings.disputed }

// admitting reports whether client commands are admitted. Everything that phase 1
// recovered must be applied first, because cursors are created from the applied state.
func (p *Proposer) admitting() bool { return p.state == leading && p.applied >= p.lead.recoverEnd }

// decided returns the instance up to which everything is decided.
func (p *Proposer) decided() protocol.Instance {
	return max(p.applied, p.lead.votes.trim, max(p.lead.first, 1)-1)
}

// coversNext reports whether t contains a majority of all
// configurations that may vote on the next instances.
func (p *Proposer) coversNext(t protocol.Tally) bool {
	return p.members.Covers(t, max(p.lead.next, p.lead.votes.trim+1)-1)
}

// Stats contains counters since the start of a proposer, and current values.
type Stats struct {
	Candidacies   uint64 // ballots used
	Leaderships   uint64 // phases 1 completed
	StepDowns     uint64 // leaderships lost or ended
	Values        uint64 // proposed, without no-ops and repetitions
	Commands      uint64 // in them
	Bytes         uint64 // in them
	Retransmitted uint64 // Accepts sent again
	Dropped       uint64 // runs dropped because a bound was reached
	Unordered     uint64 // runs dropped because their order was lost
	Refused       uint64 // Submits and Opens refused because no majority has room on its disks
	Reads         uint64 // Reads answered
	ReadRounds    uint64 // rounds of heartbeats started for them
	ReadsDropped  uint64 // Reads dropped because too many peers wait
	Transfers     uint64 // leaderships transferred; also counted as StepDowns
	TooLong       uint64 // Submits with a command too long for a value: the client's MTU is larger
	Mismatches    uint64 // messages from stores that are not bound
	Disputed      int    // acceptors that do not count because their bindings are contradictory
	Window        int    // current limit on the bytes of Accepts in flight
	InFlight      int    // values in flight
	Fills         uint64 // no-ops proposed so that a change of the membership takes effect
	Queued        int    // bytes of commands that wait
	Full          bool   // no commands are admitted because no majority has room on its disks
	RTO           time.Duration
	RoundTrip     time.Duration // of the last heartbeat that a majority has answered
}
