package listclient

import "time"

// With the default Config.Pipeline, a value waits for the batch before it only if the round trip is short.
// On a long one, batches follow each other at a fixed share of the round trip, each in a lane of its own.
const (
	// longRoundTrip is the time for an append from which the wait costs more than further requests do.
	longRoundTrip = 8 * time.Millisecond
	// batchesPerRoundTrip sets the pace. On average, a value waits for half of the time between two batches.
	batchesPerRoundTrip = 8
	// pacedLanes is the number of lanes on a long round trip. Most batches take longer than the quickest one.
	pacedLanes = batchesPerRoundTrip * 3 / 2
)

// pace decides when a batch that is not full may be sent beside others. It is guarded by appender.mu.
type pace struct {
	// roundTrip is the time of the quickest append, which load does not lengthen. It is 0 while it is
	// unknown: at first, and after a failure, when the client may have moved to another server.
	roundTrip time.Duration
	timer     *time.Timer // sets due; nil until the round trip was long
	due       bool        // the last batch was sent long enough ago
}

// measure records how long a batch took.
func (a *appender) measure(took time.Duration) {
	a.mu.Lock()
	if a.pace.roundTrip == 0 || took < a.pace.roundTrip {
		a.pace.roundTrip = took
	}
	paced := a.isPaced()
	a.mu.Unlock()
	if paced {
		a.widen.Do(func() {
			for range pacedLanes - 2 {
				a.startLane(true)
			}
		})
	}
}

// isPaced reports whether batches are sent at a pace. The caller holds mu.
func (a *appender) isPaced() bool {
	return a.c.cfg.Pipeline == 0 && a.pace.roundTrip >= longRoundTrip
}

// restartPace is called when a batch is sent. The caller holds mu.
func (a *appender) restartPace() {
	if a.pace.due = false; !a.isPaced() {
		return
	}
	wait := a.pace.roundTrip / batchesPerRoundTrip
	if a.pace.timer != nil {
		a.pace.timer.Reset(wait)
		return
	}
	a.pace.timer = time.AfterFunc(wait, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.pace.due = true; a.mayAdd() {
			a.full.Broadcast()
		}
	})
}
