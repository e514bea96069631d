package health

import (
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// A leader limps if a majority answers it much later than it answers another server. That server asks
// for the leadership, but first shows that its links can carry more than the leader's: where all members
// are overloaded, only the leader's links have queues, and these would move with the leadership.

const (
	// A round trip is clearly slower than another one if it exceeds limpFactor times that one by limpMargin.
	limpFactor = 4
	limpMargin = 40 * time.Millisecond
	// farthest is the longest round trip that counts as distance.
	farthest = time.Second
	// limpsAfter is how long a leader must be clearly slower.
	limpsAfter = 2500 * time.Millisecond

	// recoversWithin is the same for a leader that is getting faster, as it does while it works off a backlog.
	recoversWithin = 7 * time.Second
	// announcedWithin is how long the successor waits for the leader to announce the hand-over.
	announcedWithin = 250 * time.Millisecond

	// A trial sends as many bytes as the leader does in TrialSpan or more, at TrialSpeed times its rate.
	TrialSpan  = 600 * time.Millisecond
	TrialSpeed = 3

	// The pause after an attempt doubles, so that a slowness that follows the leadership rarely moves it.
	firstLimpPause   = 15 * time.Second
	longestLimpPause = 16 * time.Minute
)

// ClearlySlower compares two round trips.
func ClearlySlower(a, b time.Duration) bool { return a > limpFactor*b+limpMargin }

// Pace compares the leader with this process. List servers and multicast proposers measure it in different ways.
type Pace struct {
	Ballot protocol.Ballot // of the last known leader
	// Leader and Own are round trips to a majority. Leader is 0 if it is unknown, or if the leader would not yield. A
	// leader measures itself, too, so that it pauses like the others once it is replaced.
	Leader, Own time.Duration
	Queued      bool   // Leader includes the queues, so it falls while the leader recovers
	Sent        uint64 // bytes that the leader has got through so far
	Ready       bool   // this process could take over
}

// Trial loads the links of this process.
type Trial interface {
	// Begin starts a trial against a leader that sends rate bytes a second, and reports whether it has.
	Begin(now protocol.Time, rate float64) bool
	// Result reports whether the trial has ended, and how.
	Result(now protocol.Time) (ended, passed bool)
}

// Move is what a process does about a limping leader.
type Move uint8

// The moves.
const (
	Wait Move = iota
	Ask       // the leader to hand over
	// TakeOver acts on the leader's announcement before it has arrived, because it may wait in a queue
	// for seconds. The leader has consented in its reports, and a new ballot is always safe (rule 3).
	TakeOver
)

// limp is the state of a server or proposer that watches the speed of its leader.
type limp struct {
	leader protocol.Ballot
	since  protocol.Time // the leader has been clearly slower since then; 0: it is not
	sent   uint64        // Pace.Sent at that time
	worst  time.Duration // its longest round trip to a majority since then

	onTrial bool
	askedAt protocol.Time // when this process asked for the leadership; 0: no request is open

	attempts    int
	pausedUntil protocol.Time
}

// Relieve returns the next step towards replacing the leader, if that limps.
func (m *Member) Relieve(now protocol.Time, pace Pace, trial Trial) Move {
	p := &m.limp
	p.follow(now, pace.Ballot)
	switch {
	case p.askedAt != 0:
		if now.Sub(p.askedAt) >= announcedWithin {
			p.askedAt = 0
			return TakeOver
		}
	case p.onTrial:
		switch ended, passed := trial.Result(now); {
		case passed:
			p.pause(now)
			p.askedAt = now
			return Ask
		case ended:
			p.rest(now, firstLimpPause)
		}
	case m.Paused(now) || !ClearlySlower(pace.Leader, pace.Own):
		p.since = 0
	case p.since == 0:
		p.since = now
		p.worst = 0
		p.sent = pace.Sent
	case p.lasts(now, pace) && pace.Ready:
		p.onTrial = trial.Begin(now, float64(max(pace.Sent-p.sent, 1))/now.Sub(p.since).Seconds())
	}
	return Wait
}

// OnTrial reports whether Relieve waits for the result of a trial.
func (m *Member) OnTrial() bool { return m.limp.onTrial }

// Paused reports whether slowness is ignored, because of a recent attempt to move the leadership.
func (m *Member) Paused(now protocol.Time) bool { return now < m.limp.pausedUntil }

// follow records who leads.
func (p *limp) follow(now protocol.Time, leader protocol.Ballot) {
	if leader == p.leader {
		return
	}
	if p.since != 0 && now.Sub(p.since) >= limpsAfter/2 { // another process was quicker
		p.pause(now)
	}
	p.leader = leader
	p.since = 0
	p.askedAt = 0
}

// pause ends an attempt of any server to take over.
func (p *limp) pause(now protocol.Time) {
	if now.Sub(p.pausedUntil) > longestLimpPause {
		p.attempts = 0
	}
	p.rest(now, rtt.BackOff(firstLimpPause, longestLimpPause, p.attempts))
	p.attempts++
}

// rest ignores the leader's speed for a while.
func (p *limp) rest(now protocol.Time, d time.Duration) {
	p.pausedUntil = now.Add(d)
	p.since = 0
	p.onTrial = false
}

// lasts records the round trip of a leader that is clearly slower, and reports whether it has had enough time to recover.
func (p *limp) lasts(now protocol.Time, pace Pace) bool {
	p.worst = max(p.worst, pace.Leader)
	if pace.Queued && pace.Leader < p.worst*7/8 {
		return now.Sub(p.since) >= recoversWithin
	}
	return now.Sub(p.since) >= limpsAfter
}

// office is what a leader knows of its appointment.
type office struct {
	named    protocol.Ballot // the leadership was transferred to this server by name, in this ballot
	distance time.Duration   // its shortest round trip to a majority since then
}

// Named records that the leadership was transferred to this server by name, and the ballot that it has taken.
func (m *Member) Named(b protocol.Ballot) { m.office = office{named: b, distance: farthest} }

// Yields reports whether a faster server may take over from this leader. A leader that
// an operator has chosen may be far away, and stays unless it becomes slower.
func (m *Member) Yields(b protocol.Ballot, quorum time.Duration) bool {
	o := &m.office
	o.distance = min(o.distance, quorum)
	return m.HandOver && (b != o.named || ClearlySlower(quorum, o.distance))
}
