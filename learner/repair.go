package learner

import (
	"slices"
	"time"

	"paxos/protocol"
)

const (
	maxAsked = 1024 // instances requested per round
	maxRuns  = 32   // Asks per round, one for each run of missing instances

	maxPatience = 500 * time.Millisecond // see repair.patience
)

// repair decides when to ask which peer for missing decisions.
type repair struct {
	peer  int               // index of the current peer
	asked []protocol.Peer   // the peers asked since the last progress; distant ones answer late
	upTo  protocol.Instance // the last instance requested, 0 if none
	delay time.Duration
	at    protocol.Time // when to ask, if armed
	armed bool
	known bool // the next instance was known to be decided when the timer was set
	tries int  // requests since the last progress
	soon  bool // ask the next peer immediately
	// forgot lists the peers that have answered Trimmed since the last progress.
	trimmedBy []protocol.Peer

	patience   time.Duration // the minimum delay, if answers have proved slow; see answered
	answeredAt protocol.Time // the last answer
	heardAt    protocol.Time // the last answer, delivery, or discovery of a gap
}

func (r *repair) start(l *Learner) {
	r.delay = l.cfg.AskDelay
	if n := len(l.cfg.Peers); n > 0 {
		r.peer = l.rand.IntN(n)
	}
}

// reschedule is called after every event. Progress resets the timer. If it
// completes the answer to an Ask, the next batch is requested immediately.
func (r *repair) reschedule(l *Learner, now protocol.Time, progress bool, out *protocol.Output) {
	if progress {
		r.restart(l)
	}
	if now.Sub(r.answeredAt) > 2*maxPatience { // no copies are queued any more
		r.patience = 0
	}
	if progress || !r.armed && l.gap() {
		r.heardAt = now
	}
	switch {
	case !l.gap() || len(l.cfg.Peers) == 0:
		r.armed, r.upTo = false, 0
	case progress && r.upTo > 0 && l.next > r.upTo && l.next <= l.watermark:
		r.ask(l, now, out)
	case progress || !r.armed || !r.known && l.next <= l.watermark:
		r.setTimer(l, now)
	}
	if r.soon {
		r.soon, r.at = false, now
	}
}

// answered notes a page of decisions on a reliable network. A page with no new decision is a copy, so the
// learner has asked too soon: from then on, it waits three times as long as this page took. Each
// page restarts the timer, because the missing ones may be queued behind it.
func (r *repair) answered(now protocol.Time, isNew bool) {
	if !isNew {
		r.patience = min(max(r.patience, 3*now.Sub(r.heardAt)), maxPatience)
	}
	r.answeredAt, r.heardAt, r.armed = now, now, false
}

// restart forgets which peers were asked and what they answered.
func (r *repair) restart(l *Learner) {
	r.delay, r.asked, r.trimmedBy, r.tries, l.trimReport = l.cfg.AskDelay, r.asked[:0], r.trimmedBy[:0], 0, trimReport{}
}

// trimmed notes that a peer no longer has the next instance. If that peer was asked last,
// the next one is asked immediately, unless it was asked before and may still answer.
func (r *repair) trimmed(l *Learner, from protocol.Peer) {
	if !slices.Contains(r.trimmedBy, from) {
		r.trimmedBy = append(r.trimmedBy, from)
	}
	next := l.cfg.Peers[(r.peer+1)%len(l.cfg.Peers)]
	r.soon = from == l.cfg.Peers[r.peer] && !slices.Contains(r.asked, next)
}

// exhausted reports whether no peer will answer with the next instance: all have forgotten it,
// or were asked twice without an answer.
func (r *repair) exhausted(l *Learner) bool {
	return len(r.trimmedBy) >= len(l.cfg.Peers) || r.tries > 2*len(l.cfg.Peers)
}

// setTimer sets the time of the next request. An instance that is only known
// to be proposed is probably being written to the acceptors' disks: no
// peer can answer yet, and the next CommitMark will report its decision.
func (r *repair) setTimer(l *Learner, now protocol.Time) {
	r.known = l.next <= l.watermark
	delay := r.delay
	if !r.known {
		delay = l.cfg.MaxAskDelay
	}
	r.armed, r.at = true, now.Add(max(delay, r.patience))
}

// tick asks when the timer has expired. Without progress since the last
// request, it asks the next peer and doubles the delay. The jitter prevents
// learners that lost the same datagram from asking simultaneously.
func (r *repair) tick(l *Learner, now protocol.Time, out *protocol.Output) {
	if !r.armed || now < r.at {
		return
	}
	if r.upTo > 0 {
		r.peer = (r.peer + 1) % len(l.cfg.Peers)
	}
	r.ask(l, now, out)
	r.delay, r.patience = min(2*r.delay, l.cfg.MaxAskDelay), r.patience/2
	r.setTimer(l, now)
	r.at = r.at.Add(time.Duration(l.rand.Int64N(int64(r.delay)/4 + 1)))
}

// ask requests the missing instances from next on, run by run, as many as the answers
// may occupy in the receive buffer. It estimates their size from recently delivered
// values and leaves a quarter free, because an incomplete answer costs a delay.
func (r *repair) ask(l *Learner, now protocol.Time, out *protocol.Output) {
	r.tries++
	target := l.cfg.Peers[r.peer]
	if !slices.Contains(r.asked, target) {
		r.asked = append(r.asked, target)
	}
	left := min(max(l.cfg.ReplyBytes*3/4/(l.meanSize+protocol.DecisionOverhead), 1), maxAsked)
	last := l.watermark
	if last < l.next {
		last = l.highestSeen
	}
	last = min(last, l.next+protocol.Instance(l.cfg.MaxAhead)-1)
	for run, n := l.missing(l.next, last, left), 0; run.Valid() && n < maxRuns; n++ {
		out.SendTo(target, &protocol.Ask{Target: target, Span: run})
		l.stats.Asked++
		r.upTo = run.Last
		left -= int(run.Len())
		run = l.missing(run.Last+1, last, left)
	}
	r.setTimer(l, now)
}

// missing returns the first run of undecided instances from i to last, at most limit of them.
func (l *Learner) missing(i, last protocol.Instance, limit int) protocol.Span {
	for i <= last && l.has(i) {
		i++
	}
	end := i
	for end <= last && end-i < protocol.Instance(limit) && !l.has(end) {
		end++
	}
	if end == i {
		return protocol.Span{}
	}
	return protocol.Span{First: i, Last: end - 1}
}

func (l *Learner) has(i protocol.Instance) bool {
	return i <= l.top && l.open.At(i).decided
}
