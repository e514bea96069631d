package load

import (
	"sync"
	"time"

	"paxos/internal/histogram"
)

// Phase describes a section of load.
type Phase struct {
	InFlight int           // concurrent operations, at least 1; in an open loop, the maximum
	Rate     int           // mean arrivals per second of an open loop; 0: the loop is closed
	Bytes    int           // payload size
	Warmup   time.Duration // not included in rate and latency
	Duration time.Duration // included in rate and latency

	// Op and Server are for the caller that performs the operations.
	Op     Op
	Server int // number of the server that gets them, from 1; 0: the client chooses
}

// Op is a kind of operation.
type Op string

const (
	Write Op = ""     // one durable value
	Read  Op = "read" // one linearizable read
	Post  Op = "post" // one HTTP request with PostValues values
)

// PostValues is the number of values in a Post.
const PostValues = 1000

// patience is how long operations may take beyond the end of a phase.
const patience = 30 * time.Second

// Limit returns the maximum duration of a phase.
func (p Phase) Limit() time.Duration { return p.Warmup + p.Duration + patience }

// Result is the measurement of a phase.
type Result struct {
	// Operations that ended within the phase's Duration, and their latencies.
	// In an open loop, the latencies are those of the Offered operations.
	Operations               uint64
	Elapsed                  time.Duration
	P50, P90, P99, P999, Max time.Duration
	// All counts every operation, including those of the warm-up and those that ended
	// late. It is the divisor for the CPU time and the fsyncs of the entire phase.
	All uint64
	// Offered is the number of arrivals of an open loop within the phase's Duration.
	Offered uint64
	// Refused is the number of attempts that the system rejected as too many, and that were repeated.
	Refused uint64
}

// KeptUp reports whether about as many operations ended as arrived.
// The margin is for those in flight at the end of a short phase.
func (r Result) KeptUp() bool { return 5*r.Operations >= 4*r.Offered }

// NewResult returns the result of a phase with the given latencies.
func NewResult(elapsed time.Duration, h *histogram.Histogram, all uint64) Result {
	return Result{
		Operations: h.Count(), Elapsed: elapsed, All: all,
		P50: h.Quantile(0.5), P90: h.Quantile(0.9), P99: h.Quantile(0.99), P999: h.Quantile(0.999), Max: h.Max(),
	}
}

// PerSecond returns the rate of operations.
func (r Result) PerSecond() float64 {
	if r.Elapsed <= 0 {
		return 0
	}
	return float64(r.Operations) / r.Elapsed.Seconds()
}

// shards keep callers that end at the same time from waiting for each other's lock.
const shards = 16

// Meter counts operations and their latencies. Its methods are safe for concurrent use.
type Meter struct {
	begin, end time.Time // of the measured time
	open       bool
	shard      [shards]shard
}

type shard struct {
	mu    sync.Mutex
	h     histogram.Histogram
	all   uint64
	ended uint64 // within the measured time
}

// NewMeter returns a Meter for a phase that starts now.
func NewMeter(p Phase) *Meter {
	begin := time.Now().Add(p.Warmup)
	return &Meter{begin: begin, end: begin.Add(p.Duration), open: p.Rate > 0}
}

// End returns the time after which no operation begins.
func (m *Meter) End() time.Time { return m.end }

// Count records an operation that ended at now.
func (m *Meter) Count(caller int, started, now time.Time) {
	s := &m.shard[caller%shards]
	s.mu.Lock()
	s.all++
	inTime := now.After(m.begin) && !now.After(m.end)
	if inTime {
		s.ended++
	}
	// An open loop selects by the start, so that a stall at the end of the phase is not omitted.
	if m.open && !started.Before(m.begin) || !m.open && inTime {
		s.h.Add(now.Sub(started), 1)
	}
	s.mu.Unlock()
}

// abandon records an arrival that was never begun. Its wait until now is a lower bound of its latency.
func (m *Meter) abandon(due, now time.Time) {
	if due.Before(m.begin) {
		return
	}
	s := &m.shard[0]
	s.mu.Lock()
	s.h.Add(now.Sub(due), 1)
	s.mu.Unlock()
}

// Result returns the measurements. All operations must have ended.
func (m *Meter) Result() Result {
	h := new(histogram.Histogram)
	var all, ended uint64
	for i := range m.shard {
		h.Merge(&m.shard[i].h)
		all += m.shard[i].all
		ended += m.shard[i].ended
	}
	r := NewResult(m.end.Sub(m.begin), h, all)
	if m.open {
		r.Offered, r.Operations = h.Count(), ended
	}
	return r
}
