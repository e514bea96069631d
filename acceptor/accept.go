package acceptor

import (
	"bytes"
	"fmt"

	"paxos/protocol"
)

// accept is phase 2b. Unless the acceptor has promised a higher ballot, it votes for
// the value. In the other cases here it casts no new vote, which is always safe.
func (a *Acceptor) accept(now protocol.Time, from protocol.Sender, m *protocol.Accept, out *protocol.Output) {
	if m.Ballot.Less(a.promised) {
		a.sendNack(from.Peer, m.Ballot, out)
		return
	}
	a.noteLeader(now, m.Ballot)
	// Rule 6: a trimmed instance is decided, but its vote is deleted. A new vote might help to decide another value.
	if m.Instance <= a.votes.trim {
		a.sendTrimmed(from.Peer, out)
		return
	}
	held := a.votes.get(m.Instance)
	alreadyVoted := held != nil && held.Ballot == m.Ballot
	switch {
	case alreadyVoted:
		a.repeatAccepted(held, m, out)
	case !a.mayVoteIn(m.Ballot):
		a.stats.Unvouched++
	case a.hasRoom(m):
		a.vote(m, out)
	}
}

// mayVoteIn reports whether the owner of ballot b has confirmed in a Heartbeat that it knows
// this acceptor by this store (rule 10). The owner then holds promises from a majority, none
// of which named another store, so it counts this vote, and other processes may count it
// too. A promise of the ballot from this store is not enough: the candidate may not have
// known yet that the store was wiped, and a new process that received the vote would count
// it. Abstaining is always safe, and ends with the next Heartbeat and a retransmission.
func (a *Acceptor) mayVoteIn(b protocol.Ballot) bool {
	return a.storeConfirmed && b == a.heartbeatBallot
}

// vote casts a vote. Its record is also a promise of its ballot (rule 2).
func (a *Acceptor) vote(m *protocol.Accept, out *protocol.Output) {
	rec := &protocol.Voted{Vote: protocol.Vote{Ballot: m.Ballot, Instance: m.Instance, Value: m.Value}}
	a.promised = m.Ballot // not lower than before: accept has compared them
	a.votes.put(rec)
	a.stats.Voted++
	out.Records = append(out.Records, rec)
	a.accepted(m.Ballot, m.Instance, out)
}

// repeatAccepted answers a retransmitted Accept with the existing vote. The vote's record may still be
// in flight to the disk, so the answer is held (rule 1). A different value in the same ballot
// means that the proposer violated rule 3. It gets no vote, but the acceptor does not stop.
func (a *Acceptor) repeatAccepted(held *protocol.Vote, m *protocol.Accept, out *protocol.Output) {
	if !bytes.Equal(held.Value, m.Value) {
		a.stats.Conflicts++
		if a.stats.Conflict == nil {
			a.stats.Conflict = fmt.Errorf("rule 3: ballot %s proposed two values for instance %d (%d and %d bytes)",
				m.Ballot, m.Instance, len(held.Value), len(m.Value))
		}
		return
	}
	a.stats.Repeated++
	a.accepted(m.Ballot, m.Instance, out)
}

// accepted holds the answer until the records of this output are durable. One
// message covers the votes of one ballot in this output, as far as they fit a datagram.
func (a *Acceptor) accepted(b protocol.Ballot, i protocol.Instance, out *protocol.Output) {
	last, ok := out.LastHeld().(*protocol.Accepted)
	// An answer that only the leader gets takes no further vote: the other learners may need it.
	joinable := ok && last.Ballot == b && last != a.lastDirect
	if joinable && extend(last, i) {
		return
	}
	if joinable && len(last.Spans) < a.maxSpans {
		last.Spans = append(last.Spans, protocol.Span{First: i, Last: i})
		return
	}
	answer := &protocol.Accepted{Ballot: b, Spans: []protocol.Span{{First: i, Last: i}}}
	send := protocol.Send{To: protocol.GroupLearners, Msg: answer}
	if a.answerOnly.ID == b.Proposer { // another leader's Accept may have come in between
		send.Only = a.answerOnly
		a.lastDirect = answer
	}
	// Rule 1: a vote that a learner has counted must survive a crash.
	out.Persist(nil, send)
}

// AnswerOnly lets the answer to the next Accept go only to leader, if the
// Accept is in its ballot. That leader then informs the other learners.
func (a *Acceptor) AnswerOnly(leader protocol.Peer) { a.answerOnly = leader }

// extend adds i to the last span of m if it is adjacent, and reports whether the span contains i.
func extend(m *protocol.Accepted, i protocol.Instance) bool {
	span := &m.Spans[len(m.Spans)-1]
	switch {
	case span.Contains(i):
	case span.Last+1 == i:
		span.Last = i
	default:
		return false
	}
	return true
}

// sendTrimmed answers an Accept at or below the trim point: the instance is decided
// and in the checkpoint, and its vote is deleted (rule 6). Proposers also listen
// to the learners' group; the answer is for the sender of the Accept.
func (a *Acceptor) sendTrimmed(to protocol.Peer, out *protocol.Output) {
	a.stats.Forgotten++
	if n := len(out.Now); n > 0 && out.Now[n-1].Only == to {
		if last, ok := out.Now[n-1].Msg.(*protocol.Trimmed); ok && last.Trim == a.votes.trim {
			return // one answer per burst
		}
	}
	out.Now = append(out.Now, protocol.Send{To: protocol.GroupLearners, Only: to,
		Msg: &protocol.Trimmed{Trim: a.votes.trim, Applied: a.votes.trim}})
}

// hasRoom reports whether the table has space for a vote, which keeps it bounded
// (rule 8). Abstaining is always safe. When the votes have reached their size limit,
// the acceptor abstains only beyond the last vote: gaps below it must still be
// filled, or nothing would ever be decided, applied, checkpointed and trimmed again.
//
// With a nearly full disk, it votes only while the leader has no majority without such acceptors. Its
// process may be unable to catch up until a trim is decided, so these votes have limits of their own.
func (a *Acceptor) hasRoom(m *protocol.Accept) bool {
	if a.diskLow && !a.clusterFull {
		a.stats.Full++
		return false
	}
	far := m.Instance-a.votes.trim > protocol.Instance(a.cfg.MaxOpen)
	tooFar := far && (!a.diskLow || a.votes.beyond(a.cfg.MaxOpen) >= a.cfg.MaxOpen)
	if tooFar {
		a.stats.Beyond++
		return false
	}
	limit := a.cfg.MaxVoteBytes
	if mayExceed := m.Instance <= a.votes.last || a.diskLow; mayExceed {
		limit *= 2
	}
	if a.votes.bytes+voteCost(m.Value) > limit {
		a.stats.Full++
		return false
	}
	return true
}

// spansWithin returns how many spans fit an Accepted with a body of the given size.
func spansWithin(bytes int) int {
	const head, span = 8 + 4 + 8 + 5, 20
	return max(1, (bytes-head)/span)
}
