package acceptor

import (
	"slices"
	"time"

	"paxos/protocol"
)

// noteLeader records that the owner of ballot b, a leader or a candidate, is alive.
// b must not be lower than the promised ballot. If the owner has stepped down
// from b, the message is ignored: the TransferLeadership has overtaken it.
func (a *Acceptor) noteLeader(now protocol.Time, b protocol.Ballot) {
	if a.transferred.Round < b.Round || a.transferred.Less(b) { // the first comparison is usually enough
		a.leader, a.heardAt = b, now
	}
}

// Disconnected reports that the connection from a peer has ended. If that
// peer is the leader, its process may have died, so it does not count as
// alive until it sends another message. This affects only liveness.
func (a *Acceptor) Disconnected(id protocol.NodeID) {
	if a.leader.Proposer == id {
		a.leader = protocol.Ballot{}
	}
}

// preVote answers a proposer that wants to lead. It changes no state. It also reports how far this
// process has applied the log: without a leader, no other message does. A proposer that is new to
// an old cluster may not know the current members, and cannot lead before it has learned them.
func (a *Acceptor) preVote(now protocol.Time, from protocol.Sender, m *protocol.PreVote, out *protocol.Output) {
	if a.removed(from) {
		return
	}
	hears := a.leader != protocol.Ballot{} && now.Sub(a.heardAt) < a.cfg.LeaderTimeout
	out.Now = append(out.Now, reply(from.Peer, &protocol.PreVoteResponse{Round: m.Round, Granted: !hears && !a.recovering, Promised: a.promised}))
	if !hears && a.lastApplied > 0 {
		out.Now = append(out.Now, protocol.Send{To: protocol.GroupLearners, Only: from.Peer,
			Msg: &protocol.Trimmed{Applied: a.lastApplied}}) // Trim 0: peers may have the decisions
	}
}

// heartbeat records the leader and answers it, or informs it that a higher ballot was
// promised. The answer promises nothing: a Heartbeat with a higher ballot leaves the promise
// unchanged. It reports how far this process has applied the log, because only the leader
// can supply decisions that no acceptor knows, and how much of that is in its checkpoint. It
// repeats the Heartbeat's Round: when this acceptor answered, after the round had begun, it
// had promised no higher ballot, as a linearizable read requires (rule 12). A Heartbeat
// whose bindings contain this store also permits votes in its ballot (rule 10).
func (a *Acceptor) heartbeat(now protocol.Time, from protocol.Sender, m *protocol.Heartbeat, out *protocol.Output) {
	if store, elsewhere := a.boundElsewhere(m.Pins); elsewhere {
		a.fail(a.storeMismatchError(from, store), out)
		return
	}
	a.learnBindings(m.Pins, out)
	if m.Ballot.Less(a.promised) {
		a.sendNack(from.Peer, m.Ballot, out)
		return
	}
	a.noteLeader(now, m.Ballot)
	a.heartbeatBallot = m.Ballot
	a.clusterFull = m.Full
	a.storeConfirmed = slices.Contains(m.Pins, protocol.StoreBinding{Acceptor: a.cfg.Self.ID, Store: a.cfg.Self.Store})
	ack := &protocol.HeartbeatAck{
		Ballot: m.Ballot, Round: m.Round, Window: a.cfg.Window, Low: a.diskLow, Applied: a.lastApplied, Trim: a.votes.trim,
	}
	out.Now = append(out.Now, reply(from.Peer, ack))
	if a.trimReports.due(now, ack.Trim) {
		out.Now = append(out.Now, reply(a.trimReports.to, ack))
	}
}

// trimReports are copies of answers to heartbeats. The witness learns from them what the other voters
// have in their checkpoints, and keeps its votes until then. The others learn from those of the
// witness which votes it has deleted.
type trimReports struct {
	needed   bool              // there is a witness
	to       protocol.Peer     // the witness; zero: this process is the witness, and informs all others
	reported protocol.Instance // last trim point that was sent
	repeatAt protocol.Time     // when to send it again, because a message may be lost
}

// reportEvery is the interval between two reports of the same trim point.
const reportEvery = 500 * time.Millisecond

func (r *trimReports) configure(members []protocol.Member, self protocol.NodeID) {
	r.needed, r.to = false, protocol.Peer{}
	for _, m := range members {
		if m.Kind != protocol.KindWitness {
			continue
		}
		r.needed = true
		if m.ID != self {
			r.to = protocol.Peer{Role: protocol.RoleServer, ID: m.ID}
		}
	}
}

// due reports whether a report must be sent now, and notes that it is.
func (r *trimReports) due(now protocol.Time, trim protocol.Instance) bool {
	if !r.needed || trim == r.reported && now < r.repeatAt {
		return false
	}
	r.reported, r.repeatAt = trim, now.Add(reportEvery)
	return true
}

// onTransferLeadership handles a leader that steps down. It no longer counts as alive, so the next PreVote
// is granted immediately. This affects only liveness: no promise is revoked. The message is
// ignored if it is not from the owner of the ballot, or if the ballot is lower than the
// promised one or that of the last Heartbeat, because another proposer has taken over.
func (a *Acceptor) onTransferLeadership(from protocol.Sender, m *protocol.TransferLeadership) {
	if from.ID == m.Ballot.Proposer && !m.Ballot.Less(a.promised) && !m.Ballot.Less(a.heartbeatBallot) {
		a.leader, a.transferred = protocol.Ballot{}, m.Ballot
	}
}
