package proposer

import (
	"time"

	"paxos/protocol"
)

// reads determines which instance a linearizable read needs (rule 12). A round is a Heartbeat
// that a majority answers: it confirms that this leadership had not ended when the round began.
// Reads that arrive together share a round, and rounds may overlap. reads.go has the proof.
type reads struct {
	round    uint64        // number of the last one in this ballot; every Heartbeat has it
	begunAt  protocol.Time // when the last round for reads began
	inFlight []read        // reads whose round has begun, in the order of the rounds
	waiting  []read        // reads that arrived since then, for the next round
	ready    []read        // confirmed, but their instance is not applied here yet
	tries    int           // Heartbeats since the last round began
	resendAt protocol.Time

	own         []ownRead     // not complete yet, oldest first
	confirmedAt protocol.Time // see Confirmed; 0: none is complete
}

// ownRead is a read that the leader adds to a round, to learn how recent its list is.
type ownRead struct {
	read
	begunAt protocol.Time
}

// read is the last Read of one peer in a round. Its ids increase,
// so that an answer to the last one covers those before it.
type read struct {
	peer  protocol.Peer
	id    uint64
	at    protocol.Instance // last proposed instance at its arrival; increases in each list
	round uint64            // the first one that began after its arrival; 0 while it waits for one
}

// nextRound returns when the waiting reads may begin a round, and false if they must wait for an answer.
func (r *reads) nextRound(pace time.Duration) (protocol.Time, bool) {
	if len(r.inFlight) == 0 {
		return 0, len(r.waiting) > 0
	}
	return r.begunAt.Add(pace), len(r.waiting) > 0 && len(r.inFlight) < maxAskers
}

// due returns when confirmReads has something to do, and false if there are no reads.
func (r *reads) due(pace time.Duration) (protocol.Time, bool) {
	at, begins := r.nextRound(pace)
	if len(r.inFlight) > 0 && (!begins || r.resendAt < at) {
		return r.resendAt, true
	}
	return at, begins
}

// begin starts a round for the waiting reads.
func (r *reads) begin(now protocol.Time) {
	r.renew()
	for _, x := range r.waiting {
		x.round = r.round
		r.inFlight = append(r.inFlight, x)
	}
	r.waiting, r.begunAt = r.waiting[:0], now
}

func (r *reads) renew() {
	r.round++
	r.tries = 0
}
