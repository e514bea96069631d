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
	// calmProbes is the number of probes without a queue that end a long congestion.
	calmProbes = 8
	// After cleanProbes without a loss, a late answer is put down to a slow sync, for up to slowSync.
	cleanProbes = 16
	slowSync    = 50 * time.Millisecond
	// routeProbes is the number of equally slow probes that show a longer route. A queue would have changed meanwhile.
	routeProbes = 16
	// If doubtfulTimeouts answers follow a timeout without a sign of a loss, the longest wait shows whether the answers are only late.
	doubtfulTimeouts = 32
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
	calm     Estimate      // from before the congestion
	clean    int           // probes since the last sign of a loss, up to cleanProbes

	level    time.Duration // the first of the slow probes that took about equally long
	atLevel  int           // their number
	doubtful int           // answers after a timeout, since the last timely one or the last missed probe
	expired  bool          // since the last answer
}

// Probed records the round trip of a probe, and reports whether it has met a queue.
func (t *Timer) Probed(took time.Duration) (queued bool) {
	if t.quickest == 0 || took < t.quickest {
		t.quickest = max(took, 1)
	}
	t.probed = max(took, t.probed/2)
	t.clean = min(t.clean+1, cleanProbes)
	if took <= 2*t.quickest+queueDelay {
		t.atLevel = 0
		if t.wary == 1 { // under loss, hardly any answer would correct the times that the queue has caused
			t.Estimate = t.calm
		}
		t.wary = max(t.wary-1, 0)
		return false
	}
	if t.wary == 0 {
		t.calm = t.Estimate
	}
	t.wary = min(t.wary+calmProbes/2, calmProbes) // a single slow probe may only show a busy CPU
	t.followRoute(took)
	return true
}

// followRoute handles a slow probe, whose route may have become longer.
func (t *Timer) followRoute(took time.Duration) {
	t.quickest += queueDelay / 256 // suffices in the end, however much the probes vary
	if (took - t.level).Abs() > t.level/16 {
		t.level = took
		t.atLevel = 0
	}
	if t.atLevel++; t.atLevel == routeProbes {
		t.quickest = took / 2 // so that a queue on top of it still shows
	}
}

// Late records that an answer came after its request was repeated, that long after the wait for it began.
func (t *Timer) Late(took time.Duration) {
	t.Sample(min(took, LastResort))
	t.probed = max(t.probed, took)
}

// Missed records that a probe, or the request that it went with, was not answered.
func (t *Timer) Missed() {
	// Under loss, all answers may follow copies. One slow answer must not set the wait for that long.
	if t.doubtful > 0 && !t.Congested() {
		t.Mean /= 2
		t.Deviation /= 2
	}
	t.clean = 0
	t.doubtful = 0
	t.atLevel = 0 // a full queue is steady too
}

// Expired records a timeout.
func (t *Timer) Expired() {
	t.expired = true
	if t.doubtful >= doubtfulTimeouts {
		t.doubtful = 0
	}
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
	if !repeated {
		t.doubtful = 0
		t.probed = min(t.probed, took)
	} else if t.expired {
		t.doubtful++
	}
	t.expired = false
	if !repeated || t.Congested() { // in a queue, the first transmission is probably the one that was answered
		t.Sample(min(took, LastResort))
	}
}

// Resort returns how long to wait on a connection after that many timeouts in a row, if answers usually take so long.
func Resort(usual time.Duration, timeouts int) time.Duration {
	return BackOff(max(LastResort, 2*usual), longestResort, timeouts)
}

// Wait returns how long to wait for progress after that many timeouts in a row.
func (t *Timer) Wait(timeouts int) time.Duration {
	if t.Reliable {
		return Resort(t.Mean, timeouts)
	}
	least := max(t.Least, min(2*t.probed, LastResort))
	if t.clean == cleanProbes {
		least = max(least, min(slowSync, t.Most))
	}
	if t.doubtful >= doubtfulTimeouts {
		least = max(least, t.Most)
	}
	longest := max(t.Most, least)
	if t.Congested() {
		longest = max(longest, min(3*t.probed, LastResort)) // a full queue drops copies too
	}
	if t.Congested() || t.Costly {
		return BackOff(t.Timeout(least, longest), longest, timeouts)
	}
	return Insist(t.Timeout(least, longest), longest, timeouts+1)
}
