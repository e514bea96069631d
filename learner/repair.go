package learner

import (
	"cmp"
	"slices"
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// A learner that knows of later instances and has delivered nothing for askDelay asks one
// peer for the missing ones, as many as the answer may occupy in the learner's socket buffer
// (Config.ReplyBytes). When the answer is complete, it immediately asks for the next batch.
// Otherwise it waits twice as long and asks the next peer. A peer that has the instance neither
// in memory (Learner.Forgot) nor in its log answers with Trimmed, and the next peer is asked.
// If no peer has the instance, a peer's checkpoint is needed (Learner.Behind).
//
// The size of a request follows what the link delivers (rtt.Path). Over datagrams, a repeated
// request has a Ping, which shows whether the answers are lost or queued (rtt.Timer).
//
// With Config.Reliable, every Ask is answered, if only with an empty page. So the learner waits for a
// peer whose link reports arrive, until Learner.Resend or rtt.LastResort. While it hears the
// leader, it asks only for instances whose Accepts cannot be queued in that connection any more.

const (
	maxAsked = 1024 // instances requested per round
	maxRuns  = 32   // Asks per round, one for each run of missing instances

	// leastReply is how many bytes may be requested before the link is known, unless that is less than two pages.
	leastReply = 16 << 10
	// assumedSize is the size of a value until one was delivered, in bytes.
	assumedSize = 512
)

// repair decides when to ask which peer for missing decisions.
type repair struct {
	need   protocol.Instance // the first instance to request
	coming protocol.Instance // see Learner.Expect

	peer     int               // index of the current peer
	asked    []protocol.Peer   // the peers asked since the last progress; distant ones answer late
	upTo     protocol.Instance // the last instance requested, 0 if none
	at       protocol.Time     // when to ask, if armed
	armed    bool
	known    bool // the next instance was known to be decided when the timer was set
	tries    int  // requests since the last progress
	deferred bool // see overhear
	soon     bool // ask the next peer immediately
	// forgot lists the peers that have answered Trimmed since the last progress.
	trimmedBy []protocol.Peer

	request request
	page    page
	timer   rtt.Timer // for a peer that is not in contact
	path    rtt.Path
	pinged  bool
	movedAt protocol.Time // the last delivery, or the last event without a gap

	// Only with Config.Reliable:
	contacts map[protocol.Peer]contact
	leader   stream
}

func (r *repair) start(l *Learner) {
	r.timer = rtt.Timer{Least: l.cfg.askDelay, Most: l.cfg.maxAskDelay}
	r.path = rtt.Path{Slack: rtt.CatchUpSlack}
	r.need = l.next
	r.contacts = map[protocol.Peer]contact{}
	if n := len(l.cfg.Peers); n > 0 {
		r.peer = l.rand.IntN(n)
	}
}

// reschedule is called after every event. Progress resets the timer. If it
// completes the answer to an Ask, the next batch is requested immediately.
func (r *repair) reschedule(l *Learner, now protocol.Time, out *protocol.Output) {
	progress := r.findNeed(l)
	if progress {
		r.restart(l)
	}
	if progress || !l.gap() {
		r.movedAt = now
	}
	if r.need > r.upTo {
		r.request.open = false
	}
	switch {
	case !l.gap() || len(l.cfg.Peers) == 0:
		r.armed, r.upTo = false, 0
		r.request.served = false
	case progress && r.upTo > 0 && r.need > r.upTo && !r.listens() && r.need <= r.wanted(l, now):
		r.ask(l, now, out)
	case progress || !r.armed || !r.known && r.need <= r.wanted(l, now):
		r.setTimer(l, now)
	}
	if r.soon {
		r.soon, r.at = false, now
	}
}

// findNeed updates need, and reports whether it has changed. It passes
// over the instances of an expected checkpoint while there is space for later ones.
func (r *repair) findNeed(l *Learner) bool {
	before := r.need
	if r.coming >= l.next && l.heldBytes < l.cfg.MaxHeldBytes/2 && l.watermark < l.next+protocol.Instance(l.cfg.MaxAhead) {
		r.need = max(r.need, r.coming+1)
		for l.has(r.need) {
			r.need++
		}
	} else {
		r.need = l.next
	}
	return r.need != before
}

// wanted returns the last instance that is decided, and will not arrive without a request.
func (r *repair) wanted(l *Learner, now protocol.Time) protocol.Instance {
	if r.streams(now) {
		return r.leader.decided
	}
	return l.watermark
}

// restart forgets which peers were asked and what they answered.
func (r *repair) restart(l *Learner) {
	r.asked = r.asked[:0]
	r.trimmedBy = r.trimmedBy[:0]
	r.tries = 0
	r.deferred = false
	l.trimReport = trimReport{}
}

// trimmed notes that a peer no longer has the next instance. If that peer was asked last,
// the next one is asked immediately, unless it was asked before and may still answer.
func (r *repair) trimmed(l *Learner, from protocol.Peer) {
	if !slices.Contains(r.trimmedBy, from) {
		r.trimmedBy = append(r.trimmedBy, from)
	}
	if from == r.request.to {
		r.request.served = true
		r.request.open = false
		r.armed = false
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
	r.known = r.need <= r.wanted(l, now)
	delay := rtt.BackOff(l.cfg.askDelay, l.cfg.maxAskDelay, r.tries)
	if !r.known || r.request.open && l.cfg.Reliable {
		delay = l.cfg.maxAskDelay
	}
	if r.request.open {
		delay = max(delay, r.timer.Wait(r.tries))
	} else if r.listens() {
		delay += time.Duration(l.rand.Int64N(int64(4 * min(r.timer.Wait(0), l.cfg.maxAskDelay))))
	}
	r.armed = true
	r.at = now.Add(delay)
}

// expects reports whether the next instance is on its way over a connection, so that a request would only fetch a copy.
func (r *repair) expects(l *Learner, now protocol.Time) bool {
	if q := &r.request; q.open && r.inContact(q.to, q.sentAt) {
		return now.Sub(q.heardAt) < rtt.Resort(r.timer.Mean, 0)
	}
	return r.streams(now) && r.need > r.leader.decided
}

// tick asks when the timer has expired. Without progress since the last
// request, it asks the next peer and doubles the delay. The jitter prevents
// learners that lost the same datagram from asking simultaneously.
func (r *repair) tick(l *Learner, now protocol.Time, out *protocol.Output) {
	if !r.armed || now < r.at {
		return
	}
	if r.expects(l, now) {
		r.setTimer(l, now)
		return
	}
	if r.upTo > 0 {
		r.peer = (r.peer + 1) % len(l.cfg.Peers)
	}
	if r.tries == 0 && !r.request.open {
		r.choosePeer(l, now)
	}
	r.ask(l, now, out)
	r.at = r.at.Add(time.Duration(l.rand.Int64N(int64(r.at.Sub(now))/4 + 1)))
}

// ask requests the missing instances from next on, run by run, as many as the link delivers
// soon and the receive buffer holds.
func (r *repair) ask(l *Learner, now protocol.Time, out *protocol.Output) {
	r.tries++
	target := l.cfg.Peers[r.peer]
	if !slices.Contains(r.asked, target) {
		r.asked = append(r.asked, target)
	}
	if !l.cfg.Reliable && (r.request.open || r.timer.Congested()) {
		r.ping(l, now, out)
	}
	if r.request.open {
		r.timer.Missed()
	}
	unanswered := r.request.open && (r.tries > 1 || now.Sub(r.request.heardAt) >= l.cfg.maxAskDelay)
	r.request = request{to: target, first: r.need, open: true, repeated: r.request.open, sentAt: now, heardAt: now}
	bytes := min(l.mostAsked(), max(r.path.Window(), leastReply, 2*l.cfg.PageBytes))
	if r.timer.Congested() || unanswered { // the earlier answers may be queued
		bytes = min(bytes, rtt.LeastWindow)
	}
	left := l.instancesIn(bytes)
	last := r.wanted(l, now)
	if last < r.need {
		last = l.highestSeen
	}
	last = min(last, l.next+protocol.Instance(l.cfg.MaxAhead)-1)
	for run, n := l.missing(r.need, last, left), 0; run.Valid() && n < maxRuns; n++ {
		out.SendTo(target, &protocol.Ask{Target: target, Span: run})
		l.stats.Asked++
		r.upTo = run.Last
		if l.cfg.Reliable { // a connection loses long runs, and the end of a single answer is easy to see
			break
		}
		left -= int(run.Len())
		run = l.missing(run.Last+1, last, left)
	}
	r.setTimer(l, now)
}

// mostAsked returns the size of the largest request, in bytes. It leaves
// a quarter of the receive buffer free, because an incomplete answer costs a delay.
func (l *Learner) mostAsked() int { return l.cfg.ReplyBytes * 3 / 4 }

// instancesIn returns how many instances a request of the given size covers, judged by the recently delivered values.
func (l *Learner) instancesIn(bytes int) int {
	return min(max(bytes/(cmp.Or(l.meanSize, assumedSize)+protocol.DecisionOverhead), 1), maxAsked)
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
