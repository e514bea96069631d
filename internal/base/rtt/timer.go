package rtt

import "time"

const (
	// LastResort is how long a request on a connection must show no progress before
	// it is sent again without a known loss. By then, a broken connection has been closed.
	LastResort = 2 * time.Second
	// longestResort is what that wait grows to.
	longestResort = 4 * LastResort

	// LeastWindow is how many bytes a sender may have in flight on any link, or one message if that is larger.
	LeastWindow = 4 << 10

	// CongestedStep is by how many bytes a window grows in a round trip during a congestion.
	CongestedStep = 1 << 10

	// queueDelay is how much longer than twice the quickest one a probe must take to show a queue.
	queueDelay = 20 * time.Millisecond
	// calmProbes is the number of probes without a queue that end a congestion.
	calmProbes = 8
	// After cleanProbes without a loss, a late answer is put down to a slow sync, for up to slowSync.
	cleanProbes = 16
	slowSync    = 50 * time.Millisecond
)

// Timer determines when a request that carries or fetches values is sent again.
//
// A datagram that was lost by chance should be replaced at once, and one that waits in a queue not at all. The
// answers to repeated requests cannot show which is the case (Karn). Probes can: small messages that are sent only once.
type Timer struct {
	Estimate
	Least, Most time.Duration // limits of the wait for a datagram, unless the answers take longer
	Reliable    bool          // the network queues what it cannot carry at once, and losses are reported
	Costly      bool          // a needless copy fetches a whole window, so the wait doubles from the first timeout on

	quickest time.Duration // of the probes; 0: there was none
	probed   time.Duration // the recent probes
	wary     int           // further probes without a queue until the congestion has ended
	clean    int           // probes since the last sign of a loss, up to cleanProbes
}

// Probed records the round trip of a probe, and reports whether it has met a queue.
func (t *Timer) Probed(took time.Duration) (queued bool) {
	if t.quickest == 0 || took < t.quickest {
		t.quickest = max(took, 1)
	}
	t.probed = max(took, t.probed/2)
	t.clean = min(t.clean+1, cleanProbes)
	t.wary = max(t.wary-1, 0)
	if queued = took > 2*t.quickest+queueDelay; queued {
		t.wary = calmProbes
		t.quickest += queueDelay / 256 // the route may have become longer
	}
	return queued
}

// Missed records that a probe was not answered.
func (t *Timer) Missed() { t.clean = 0 }

// Expired records a timeout.
func (t *Timer) Expired() {
	if t.clean == cleanProbes { // the long wait was in vain
		t.clean = 0
	}
}

// Congested reports whether a recent probe has met a queue.
func (t *Timer) Congested() bool { return t.wary > 0 }

// MessageBytes returns how large a message should get, up to most. In a congestion, the window
// must hold several: a single one leaves all links idle but the one that it is crossing.
func (t *Timer) MessageBytes(window, most int) int {
	if t.Congested() && !t.Reliable {
		return min(max(window/8, 1), most)
	}
	return most
}

// Answered records how long after its first transmission a request was answered.
func (t *Timer) Answered(took time.Duration, repeated bool) {
	if !repeated || t.Congested() { // in a queue, the first transmission is probably the one that was answered
		t.Sample(min(took, LastResort))
	}
	if !repeated {
		t.probed = min(t.probed, took)
	}
}

// Wait returns how long to wait for progress after that many timeouts in a row.
func (t *Timer) Wait(timeouts int) time.Duration {
	if t.Reliable {
		return BackOff(max(LastResort, 2*t.Mean), longestResort, timeouts)
	}
	least := max(t.Least, min(2*t.probed, LastResort))
	if t.clean == cleanProbes {
		least = max(least, min(slowSync, t.Most))
	}
	longest := max(t.Most, least)
	if t.Congested() {
		longest = max(longest, min(8*t.probed, LastResort))
	}
	if t.Congested() || t.Costly {
		return BackOff(t.Timeout(least, longest), longest, timeouts)
	}
	return Insist(t.Timeout(least, longest), longest, timeouts+1)
}
