package rtt

import "time"

// Pace returns how long a message may be held back, so that it can share the way with later ones,
// while an earlier one is unanswered. A short round trip ends the wait sooner. On a long one, the
// wait adds little to the latency, and the number of messages in flight stays bounded.
func Pace(roundTrip time.Duration) time.Duration { return max(roundTrip/32, time.Millisecond) }

// CatchUpSlack is the Slack of a process that fetches old values. The queue keeps
// the link busy between its requests, and delays heartbeats for less than an election timeout.
const CatchUpSlack = 50 * time.Millisecond

// Path estimates how many bytes must be in flight to keep a path busy: twice what it delivers
// in a round trip without queues. While no queue forms, that doubles with each round trip. Beyond
// the capacity of the path, answers take longer in proportion, and the estimate stays.
type Path struct {
	// Slack is added to the round trip. It lets a queue form, of twice this time.
	Slack time.Duration
	// Shared means that other messages fill the queue too, so a slow answer never shows a longer route.
	Shared bool

	base  time.Duration // the round trip without queues; 0: unknown
	bytes int64
}

// Sample records that a message of the given size was answered after took. When it
// was sent, inFlight bytes were unanswered, including itself. It must have been sent only once.
func (p *Path) Sample(size, inFlight int, took time.Duration) {
	took = max(took, 1)
	switch {
	case p.base == 0 || took < p.base:
		p.base = took
	case inFlight == size && !p.Shared: // it met no queue, so the route may have become longer
		p.base += (took - p.base) / 8
	}
	needed := int64(2 * float64(inFlight) * float64(p.base+p.Slack) / float64(took))
	needed = min(needed, 4*int64(inFlight)) // a narrow link may let a short burst pass at once
	// The first messages of a burst have little in front of them, so smaller samples lower the estimate slowly.
	p.bytes = max(min(needed, 1<<30), p.bytes-int64(size/4)-1)
}

// Window returns the estimate, in bytes.
func (p *Path) Window() int { return int(p.bytes) }
