package links

import (
	"slices"
	"time"

	"paxos/protocol"
)

// Loss is what must be sent to a peer again, if it is still unanswered. Each includes the lower ones.
type Loss uint8

const (
	None    Loss = iota
	Refused      // Accepts and Submits
	Lost         // all requests
)

// Link is what a server knows of the way to a peer and back.
type Link struct {
	ID   protocol.NodeID
	Last protocol.LinkReport // of the peer; zero: none has arrived

	next      protocol.LinkReport
	arrivedAt protocol.Time // of the report that is next.Echo
	echoed    bool          // next.Echo was sent
	due       bool          // next is sent in this turn
	hurried   int           // reports that were sent early since the last periodic one

	heardAt      protocol.Time // the last message of any kind; 0: there was none
	disconnected bool          // since that message

	contactAt protocol.Time // about when the peer sent its last echo, or when the link was added
	samples   [5]time.Duration
	sampled   int    // number of round trips so far
	backlog   uint64 // bytes on their way to the peer when its last report arrived

	stamps []stamp // of the reports after next.Fresh, oldest first

	loss      Loss // noticed, but not passed on yet
	noticedAt protocol.Time
}

// stamp has the times of a report from the peer, on its clock and on this server's.
type stamp struct{ sentAt, arrivedAt protocol.Time }

// maxStamps covers the slowest commits that a leader survives.
const maxStamps = 128

// maxHurried bounds the early reports, and with them the copies for a peer that keeps refusing.
const maxHurried = 2

// hurry sends the next report early, and asks for an answer.
func (l *Link) hurry() {
	l.next.Urgent = true
	if !l.due && l.hurried < maxHurried {
		l.due = true
		l.hurried++
	}
}

// poll is hurry without the bound.
func (l *Link) poll() {
	l.next.Urgent = true
	l.due = true
}

// Refuse records that an Accept or a Submit of the peer may have been dropped.
func (l *Link) Refuse() {
	l.next.Refusals++
	l.hurry()
}

func (l *Link) notice(now protocol.Time, loss Loss) {
	if l.loss == None {
		l.noticedAt = now
		l.hurry()
	}
	l.loss = max(l.loss, loss)
}

// receive handles the part of a report that concerns the way from the peer.
func (l *Link) receive(now protocol.Time, r *protocol.LinkReport) {
	restarted := l.Last.At != 0 && r.Life != l.Last.Life
	if restarted { // it has forgotten the requests that it had
		l.next.Received = 0
		l.next.Fresh = 0
		l.stamps = nil
		l.notice(now, Lost)
	}
	if missing := r.Sent - l.next.Received; missing != l.next.Missing {
		l.next.Missing = missing
		l.notice(now, Lost)
	}
	// Of several reports, the first has waited longest, which the peer must learn.
	if l.echoed || r.Urgent || r.Life != l.next.EchoLife {
		l.next.EchoLife = r.Life
		l.next.Echo = r.At
		l.arrivedAt = now
		l.echoed = false
	}
	l.stamps = append(l.stamps[max(len(l.stamps)+1-maxStamps, 0):], stamp{sentAt: r.At, arrivedAt: now})
	l.due = l.due || r.Urgent
}

// confirm handles the part of a report that concerns the way to the peer, of which sent bytes have left.
func (l *Link) confirm(now protocol.Time, r *protocol.LinkReport, sent uint64) {
	if r.Missing != l.Last.Missing {
		l.notice(now, Lost)
	}
	if r.Refusals != l.Last.Refusals {
		l.notice(now, Refused)
	}
	if r.Echo != l.Last.Echo {
		l.samples[l.sampled%len(l.samples)] = max(now.Sub(r.Echo)-r.Held, 0)
		l.sampled++
	}
	// An echo that was held for longer is an old one, because this server's reports do not arrive.
	l.contactAt = min(r.Echo.Add(min(r.Held, Every)), now)
	l.backlog = sent - min(r.Received+r.Missing, sent)
}

// Fresh records that this server's list has everything that was decided before the given time. The peer learns
// which of its reports had arrived by then. That is a time on its own clock, whatever the delays and the other clock's rate.
func (l *Link) Fresh(at protocol.Time) {
	for len(l.stamps) > 0 && l.stamps[0].arrivedAt < at {
		l.next.Fresh = l.stamps[0].sentAt
		l.stamps = slices.Delete(l.stamps, 0, 1)
		l.due = true
	}
}

// RoundTrip returns the median of the last round trips, or how long the next one is overdue if that is longer.
func (l *Link) RoundTrip(now protocol.Time) time.Duration {
	samples := l.samples
	n := min(l.sampled, len(samples))
	slices.Sort(samples[:n])
	return max(samples[n/2], now.Sub(l.contactAt)-2*Every)
}

// slowRoundTrip is more than any distance on Earth explains.
const slowRoundTrip = time.Second

// Slow reports whether messages take a second or more to the peer and back, or do not arrive.
func (l *Link) Slow(now protocol.Time) bool { return l.RoundTrip(now) >= slowRoundTrip }

// Silent reports whether nothing arrives from the peer.
func (l *Link) Silent(now protocol.Time) bool {
	return l.heardAt == 0 || l.disconnected || now.Sub(l.heardAt) >= 3*Every
}

// Backlog returns how many bytes were on their way to the peer when it last reported.
func (l *Link) Backlog() uint64 { return l.backlog }

// Received returns how many bytes have arrived from the peer in its present life.
func (l *Link) Received() uint64 { return l.next.Received }
