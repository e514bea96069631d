package load

import (
	"time"

	"paxos/internal/base/stats"
)

// Phase describes a section of load. Its JSON form is that of `paxos proposer --load`.
type Phase struct {
	InFlight int           `json:"in_flight"`   // concurrent operations, at least 1; in an open loop, the maximum
	Bytes    int           `json:"bytes"`       // payload size
	Warmup   time.Duration `json:"warmup_ns"`   // not included in rate and latency
	Duration time.Duration `json:"duration_ns"` // included in rate and latency
	// Commands, if positive, replaces Duration in a closed loop of Run: the phase ends after so many operations.
	Commands uint64 `json:"commands,omitempty"`
	// Rate is the mean number of arrivals per second of an open loop; 0: the loop is closed.
	Rate int `json:"-"`
	// Interval, if positive, divides Duration into the Intervals of the result.
	Interval time.Duration `json:"-"`

	stop chan struct{} // if not nil, it replaces Duration: the phase ends when it is closed

	// The other fields are for the caller that performs the operations.
	Op        Op     `json:"-"`
	Server    int    `json:"-"` // number of the server that gets them, from 1; 0: the client chooses
	Entries   int    `json:"-"` // values that Fill appends, or has appended
	Values    string `json:"-"` // for Fill and Verify: their kind; empty: the numbered values that reads need
	Local     bool   `json:"-"` // a read may be answered from the server's own state, and so be stale
	Watchers  int    `json:"-"` // for StartReaders: readers that wait at the end of the list
	Replayers int    `json:"-"` // for StartReaders: readers that read the list from its start, repeatedly
	MaxBytes  uint64 `json:"-"` // for Retain
}

// patience is how long operations may take beyond the end of a phase.
const patience = 30 * time.Second

// Limit returns the maximum duration of a phase.
func (p Phase) Limit() time.Duration { return p.Warmup + p.length() + patience }

// untimedLimit bounds a phase that does not end by the clock.
const untimedLimit = 7 * 24 * time.Hour

// timed reports whether the phase ends after its Duration.
func (p Phase) timed() bool { return p.Commands == 0 && p.stop == nil }

// length returns the maximum duration of the measured part.
func (p Phase) length() time.Duration {
	if p.timed() {
		return p.Duration
	}
	return untimedLimit
}

// stopped reports whether a phase of Start was told to end.
func (p Phase) stopped() bool {
	select {
	case <-p.stop:
		return true
	default:
		return false
	}
}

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
	// DeliveryP99 is, for Watched, the p99 of the time from an append's intended start until a watcher has the value.
	DeliveryP99 time.Duration
	// Undelivered is, for Watched, the number of appends that had not reached the watcher some time after the phase.
	Undelivered int
	// ReadersPerSecond is, for StopReaders, the rate of values that all readers together received.
	ReadersPerSecond float64
	// Intervals are the consecutive parts of a phase with an Interval.
	Intervals []Interval
}

// Interval is the measurement of the operations that ended within a part of a phase.
type Interval struct {
	Operations uint64
	P99, Max   time.Duration
}

// KeptUp reports whether about as many operations ended as arrived, and none was left undelivered.
// The margin is for those in flight at the end of a short phase.
func (r Result) KeptUp() bool { return 5*r.Operations >= 4*r.Offered && r.Undelivered == 0 }

// NewResult returns the result of a phase with the given latencies.
func NewResult(elapsed time.Duration, h *stats.Histogram, all uint64) Result {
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
