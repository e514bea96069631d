package load

import (
	"sync"
	"time"

	"paxos/internal/histogram"
)

// Phase describes a section of load.
type Phase struct {
	InFlight int           // concurrent operations, at least 1
	Bytes    int           // payload size
	Warmup   time.Duration // not included in rate and latency
	Duration time.Duration // included in rate and latency
}

// patience is how long operations may take beyond the end of a phase.
const patience = 30 * time.Second

// Limit returns the maximum duration of a phase.
func (p Phase) Limit() time.Duration { return p.Warmup + p.Duration + patience }

// Result is the measurement of a phase.
type Result struct {
	// Operations that ended within the phase's Duration, and their latencies.
	Operations               uint64
	Elapsed                  time.Duration
	P50, P90, P99, P999, Max time.Duration
	// All counts every operation, including those of the warm-up and those that ended
	// late. It is the divisor for the CPU time and the fsyncs of the entire phase.
	All uint64
}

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
	shard      [shards]shard
}

type shard struct {
	mu  sync.Mutex
	h   histogram.Histogram
	all uint64
}

// NewMeter returns a Meter for a phase that starts now.
func NewMeter(p Phase) *Meter {
	begin := time.Now().Add(p.Warmup)
	return &Meter{begin: begin, end: begin.Add(p.Duration)}
}

// End returns the time after which no operation begins.
func (m *Meter) End() time.Time { return m.end }

// Count records an operation that ended at now.
func (m *Meter) Count(caller int, started, now time.Time) {
	s := &m.shard[caller%shards]
	s.mu.Lock()
	s.all++
	if now.After(m.begin) && !now.After(m.end) {
		s.h.Add(now.Sub(started), 1)
	}
	s.mu.Unlock()
}

// Result returns the measurements. All operations must have ended.
func (m *Meter) Result() Result {
	h, all := new(histogram.Histogram), uint64(0)
	for i := range m.shard {
		h.Merge(&m.shard[i].h)
		all += m.shard[i].all
	}
	return NewResult(m.end.Sub(m.begin), h, all)
}
