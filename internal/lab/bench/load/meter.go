package load

import (
	"sync"
	"time"

	"paxos/internal/base/stats"
)

// shards keep callers that end at the same time from waiting for each other's lock.
const shards = 16

// Meter counts operations and their latencies. Its methods are safe for concurrent use.
type Meter struct {
	begin, end time.Time // of the measured time
	open       bool
	timed      bool // otherwise the measured time ends with the last operation
	shard      [shards]shard

	interval    time.Duration
	intervalsMu sync.Mutex
	intervals   []stats.Histogram // latencies, by the interval in which an operation ended
}

type shard struct {
	mu    sync.Mutex
	h     stats.Histogram
	all   uint64
	ended uint64 // within the measured time
}

// NewMeter returns a Meter for a phase that starts now.
func NewMeter(p Phase) *Meter {
	begin := time.Now().Add(p.Warmup)
	m := &Meter{begin: begin, end: begin.Add(p.length()), timed: p.timed(), open: p.Rate > 0, interval: p.Interval}
	if p.Interval > 0 {
		m.intervals = make([]stats.Histogram, p.Duration/p.Interval)
	}
	return m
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
	if inTime && m.interval > 0 {
		m.countInInterval(started, now)
	}
}

// countInInterval records an operation that ended within the measured time.
func (m *Meter) countInInterval(started, now time.Time) {
	i := int(now.Sub(m.begin) / m.interval)
	if i >= len(m.intervals) {
		return // the rest of the phase is shorter than an interval
	}
	m.intervalsMu.Lock()
	m.intervals[i].Add(now.Sub(started), 1)
	m.intervalsMu.Unlock()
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
	h := new(stats.Histogram)
	var all, ended uint64
	for i := range m.shard {
		h.Merge(&m.shard[i].h)
		all += m.shard[i].all
		ended += m.shard[i].ended
	}
	r := NewResult(m.end.Sub(m.begin), h, all)
	if !m.timed {
		r.Elapsed = time.Since(m.begin)
	}
	if m.open {
		r.Offered, r.Operations = h.Count(), ended
	}
	for i := range m.intervals {
		h := &m.intervals[i]
		r.Intervals = append(r.Intervals, Interval{Operations: h.Count(), P99: h.Quantile(0.99), Max: h.Max()})
	}
	return r
}
