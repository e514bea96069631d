package learner

import (
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// request is the last round of Asks.
type request struct {
	to       protocol.Peer
	first    protocol.Instance
	open     bool // more of the answer may come
	served   bool // the peer has answered it to its end
	repeated bool // an earlier one may still be answered
	sentAt   protocol.Time
	heardAt  protocol.Time // its last page, or sentAt
	bytes    int           // of its pages
}

// contact is the last sign that a peer receives this process's messages, and reports losses.
type contact struct {
	at      protocol.Time
	applied protocol.Instance
}

// contactLasts is how long a contact counts.
const contactLasts = time.Second

// inContact reports whether a request that was sent to a peer at the given time will be answered, or reported as lost.
func (r *repair) inContact(p protocol.Peer, at protocol.Time) bool {
	c, known := r.contacts[p]
	return known && at.Sub(c.at) < contactLasts
}

// answered handles a page of decisions. Each one restarts the timer, because the others may be queued behind it.
func (r *repair) answered(now protocol.Time, from protocol.Peer, m *protocol.Decided) {
	if c, known := r.contacts[from]; known {
		r.contacts[from] = contact{at: now, applied: max(c.applied, m.Applied)}
	}
	q := &r.request
	r.notePage(now, from, m)
	n := len(m.Decisions)
	forOthers := n > 0 && (m.Decisions[0].Instance > r.upTo || m.Decisions[n-1].Instance < q.first)
	if !q.open || from != q.to || forOthers && !r.inContact(from, now) {
		return
	}
	r.armed = false
	q.open = n > 0 && m.Decisions[n-1].Instance != r.upTo
	q.served = !q.open
	if n == 0 {
		return
	}
	if q.bytes == 0 {
		r.timer.Answered(now.Sub(q.sentAt), q.repeated)
	}
	size := 0
	for _, d := range m.Decisions {
		size += protocol.DecisionOverhead + len(d.Value)
	}
	q.bytes += size
	q.heardAt = now
	r.path.Sample(size, q.bytes, now.Sub(q.sentAt))
}

// page is the last page of decisions that arrived, even if another process requested it.
type page struct {
	from    protocol.Peer
	last    protocol.Instance
	applied protocol.Instance // the same in all pages of an answer
	at      protocol.Time
}

// notePage extends the timer if it has expired between two pages of one answer. On a narrow
// link, each page would otherwise cause a request, and the probes would wait behind all the answers.
func (r *repair) notePage(now protocol.Time, from protocol.Peer, m *protocol.Decided) {
	n := len(m.Decisions)
	if n == 0 {
		return
	}
	p, q := &r.page, &r.request
	continues := from == p.from && m.Applied == p.applied && m.Decisions[0].Instance == p.last+1
	if continues && q.open && q.repeated && q.to != from && q.sentAt > p.at {
		r.timer.Late(now.Sub(p.at))
	}
	*p = page{from: from, last: m.Decisions[n-1].Instance, applied: m.Applied, at: now}
}

// ping probes the way to the current peer.
func (r *repair) ping(l *Learner, now protocol.Time, out *protocol.Output) {
	target := l.cfg.Peers[r.peer]
	r.pinged = true
	out.SendTo(target, &protocol.Ping{Target: target, Token: l.cfg.Seed, At: now})
}

// listens reports whether the next request leaves time to overhear those of other processes.
// The one that was just answered goes on, because the peers keep the decisions only for a while.
func (r *repair) listens() bool { return r.timer.Congested() && !r.request.served }

// overhear handles the Ask of another process. A full queue drops a multicast datagram for many
// receivers, and if each requested it, the answers would fill the queue again. So this one waits, once.
func (r *repair) overhear(l *Learner, now protocol.Time, m *protocol.Ask) {
	if r.armed && !r.deferred && r.timer.Congested() && m.Target != l.cfg.Self.Peer && m.Span.Contains(r.need) {
		r.deferred = true
		r.at = max(r.at, now.Add(r.timer.Wait(0)))
	}
}

// abandon ends the wait for the answer. The next request may come sooner, but never later.
func (r *repair) abandon(l *Learner, now protocol.Time) {
	r.request.open = false
	if r.armed {
		due := r.at
		r.setTimer(l, now)
		r.at = min(r.at, due)
	}
}

// choosePeer starts with a peer that is in contact. It prefers a follower that has
// the next instance, because the leader's link carries the most.
func (r *repair) choosePeer(l *Learner, now protocol.Time) {
	rank := func(p protocol.Peer) int {
		switch {
		case !r.inContact(p, now):
			return 0
		case p.ID == r.leader.ballot.Proposer:
			return 2
		case r.contacts[p].applied >= r.need:
			return 3
		}
		return 1
	}
	for i, p := range l.cfg.Peers {
		if rank(p) > rank(l.cfg.Peers[r.peer]) {
			r.peer = i
		}
	}
}

// stream is how far the leader's messages have arrived on a connection.
type stream struct {
	ballot  protocol.Ballot
	decided protocol.Instance // the Accepts up to here have arrived, or never will
	heardAt protocol.Time
}

// hearLeader handles a Heartbeat or an Accept that reports the instances up to decided.
func (r *repair) hearLeader(l *Learner, now protocol.Time, b protocol.Ballot, decided protocol.Instance) {
	if !l.cfg.Reliable || b.Less(r.leader.ballot) {
		return
	}
	if b != r.leader.ballot && r.request.to.ID == r.leader.ballot.Proposer {
		r.abandon(l, now)
	}
	r.leader = stream{ballot: b, decided: max(r.leader.decided, decided), heardAt: now}
}

// streams reports whether the instances above r.leader.decided are on their way from the leader.
func (r *repair) streams(now protocol.Time) bool {
	return !r.leader.ballot.IsZero() && now.Sub(r.leader.heardAt) < contactLasts && now.Sub(r.movedAt) < rtt.LastResort
}
