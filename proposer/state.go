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
	ballot   protocol.Ballot // of its last candidacy
	highest  protocol.Ballot // seen from any other proposer
	bindings bindings
	members  protocol.Membership // the voters in the applied state
	election election
	phase1   phase1
	lead     leadership
	admit    *admission.Admission
	tooLong  uint64 // membership changes that do not fit a value
	stats    Stats

	// These outlast a candidacy, because its answers may.
	pageWait   time.Duration // before a Prepare is repeated
	preparedAt protocol.Time // when resendPrepare last sent one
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
		p.election.timeoutAt = now.Add(p.jitter(0, p.cfg.StartupMax))
	}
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
	Refused       uint64 // Submits and Opens refused because an acceptor's disk is nearly full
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
	Full          bool   // no commands are admitted because an acceptor's disk is nearly full
	RTO           time.Duration

	// Deprecated: use Transfers and Mismatches.
	Yields, Strangers uint64
}
