package proposer

import "paxos/protocol"

// reads determines which instance a linearizable read needs (rule 12). A round is a Heartbeat
// that a majority answers: it confirms that this leadership had not ended when the round began.
// All reads that arrive during a round share the next one. See "Reads" in doc.go for the proof.
type reads struct {
	round     uint64         // number of the last one in this ballot; every Heartbeat has it
	confirmed protocol.Tally // acceptors that answered a Heartbeat of that round
	inFlight  []read         // reads that arrived before it began
	waiting   []read         // reads that arrived since then, for the next round
	ready     []read         // confirmed, but their instance is not applied here yet
	tries     int            // Heartbeats since the round began
	resendAt  protocol.Time
}

// read is the last Read of one peer in a round. Its ids increase,
// so that an answer to the last one covers those before it.
type read struct {
	peer protocol.Peer
	id   uint64
	at   protocol.Instance // last proposed instance at its arrival; increases in each list
}

// due returns when confirmReads has something to do, and false if there are no reads.
func (r *reads) due() (protocol.Time, bool) {
	if len(r.inFlight) > 0 {
		return r.resendAt, true
	}
	return 0, len(r.waiting) > 0
}

func (r *reads) begin() {
	r.inFlight, r.waiting = r.waiting, r.inFlight[:0]
	r.renew()
}

func (r *reads) renew() {
	r.round++
	r.confirmed, r.tries = 0, 0
}
