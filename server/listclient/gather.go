package listclient

import (
	"runtime"
	"time"

	"paxos/internal/sys/system"
)

// round describes a batch that was answered. The zero value means that no caller is expected.
type round struct {
	values int           // in the batch
	took   time.Duration // from the request to the response
	end    uint64        // appender.end when the response arrived
}

// worthWaiting reports whether values arrived faster than the round appended them.
// Callers that do not wait for their results never exceed that rate for long.
// So waiting for them cannot make the batches longer and longer.
func (r round) worthWaiting(arrived int, waited time.Duration) bool {
	return time.Duration(arrived)*r.took > time.Duration(r.values)*waited
}

// scheduler has the functions with which gather waits. Tests replace it.
type scheduler struct {
	now   func() time.Time
	yield func() // lets the callers on this processor run
	nap   func() // gives those on other processors the time to wake up
}

var systemScheduler = scheduler{now: time.Now, yield: runtime.Gosched, nap: func() {
	if runtime.GOMAXPROCS(0) > 1 {
		system.Nap()
	}
}}

const (
	// idleYields limits the yields that bring no new value: about 2 us.
	idleYields = 8
	// goodYield is the number of new values after a yield that makes a nap unnecessary.
	goodYield = 8
	// napFrom is the number of values in a round from which a nap is worth its time.
	napFrom = 16
)

// gather gives callers that just received a result the time to queue their next values, so that
// these are sent together: a request costs the servers a sync, however few values it has. It returns
// when as many have arrived as were answered, when they fill a batch, or when they arrive too slowly.
// It naps only while no batch is in flight, so it does not hold up a pipeline.
func (a *appender) gather(last round, s scheduler) {
	if last.values == 0 {
		return
	}
	for had := 0; ; {
		began, g := s.now(), gathered{arrived: had}
		for i := 0; i < idleYields && g.arrived == had && !g.enough; i++ {
			s.yield()
			g = a.since(last)
		}
		if !g.enough && g.idle && g.arrived-had < goodYield && last.values >= napFrom {
			s.nap()
			g = a.since(last)
		}
		if g.enough || !last.worthWaiting(g.arrived-had, s.now().Sub(began)) {
			return
		}
		had = g.arrived
	}
}

// gathered is the state of the queue during gather.
type gathered struct {
	arrived int  // values since the response
	enough  bool // for the next batch
	idle    bool // no batch is in flight
}

func (a *appender) since(last round) gathered {
	a.mu.Lock()
	defer a.mu.Unlock()
	n, arrived := a.queue.len(), int(a.end()-last.end)
	return gathered{arrived, arrived >= last.values || n >= a.limit || a.fillsBatch(n), len(a.inFlight) == 0}
}

// answered returns the round of a batch whose response has just arrived.
func (a *appender) answered(b *batch, took time.Duration) round {
	if b.commands[0].group == b.commands[len(b.commands)-1].group {
		return round{} // a single call: its caller is served soonest if the lane sleeps
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return round{values: len(b.commands), took: took, end: a.end()}
}

// end returns the number that a value would get if it were queued now.
func (a *appender) end() uint64 { return a.next + uint64(a.queue.len()) }
