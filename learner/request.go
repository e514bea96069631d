package learner

import (
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// request is the last round of Asks.
type request struct {
	to       protocol.Peer
	open     bool // more of the answer may come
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
	if !q.open || from != q.to {
		return
	}
	r.armed = false
	n := len(m.Decisions)
	q.open = n > 0 && m.Decisions[n-1].Instance != r.upTo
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
