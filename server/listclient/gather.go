package listclient

import (
	"runtime"
	"time"

	"paxos/internal/system"
)

// round describes a batch that was answered.
type round struct {
	values int           // in the batch
	took   time.Duration // from the request to the response
	queued int           // values that were queued when the response arrived
}

// pays reports whether it was worth waiting for values: whether they arrived at a higher rate
// than the round has appended them. Callers that do not wait for their results never exceed
// that rate for long, so that waiting for them cannot make the batches longer and longer.
func (r round) pays(arrived int, waited time.Duration) bool {
	return time.Duration(arrived)*r.took > time.Duration(r.values)*waited
}

// clock is the time for gather. Tests replace it.
type clock struct {
	now func() time.Time
	nap func()
}

var systemClock = clock{time.Now, system.Nap}

const (
	// idleTurns limits the yields that bring no new value: about 2 us.
	idleTurns = 8
	// napFrom is the number of values in a batch from which gather naps.
	napFrom = 16
	// yieldGain is the number of new values after a yield that shows that the callers run on this processor.
	yieldGain = 8
)

// gather gives callers that just received a result the time to queue their next values, so that
// these are sent together: a request costs the servers a sync, however few values it has. It returns
// when as many have arrived as were answered, when they fill a batch, or when waiting does not pay.
//
// A yield lets the callers on this processor run. Those on others need a nap.
func (a *appender) gather(last round, c clock) {
	if last.values < 2 { // a single caller is served soonest if the lane sleeps
		return
	}
	for had := last.queued; ; {
		began := c.now()
		n, enough := had, false
		for turn := 0; turn < idleTurns && n == had && !enough; turn++ {
			runtime.Gosched()
			n, enough = a.gathered(last)
		}
		if !enough && n-had < yieldGain && last.values >= napFrom {
			c.nap()
			n, enough = a.gathered(last)
		}
		if enough || !last.pays(n-had, c.now().Sub(began)) {
			return
		}
		had = n
	}
}

// gathered returns the number of queued values, and whether gather has enough of them.
func (a *appender) gathered(last round) (n int, enough bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	n = a.queue.len()
	return n, n >= min(last.queued+last.values, a.limit) || a.fillBatch(n)
}

// queued returns the number of queued values.
func (a *appender) queued() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.queue.len()
}
