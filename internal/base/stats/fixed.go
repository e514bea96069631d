package stats

import (
	"slices"
	"sync/atomic"
)

// FixedHistogram counts numbers in a few buckets with given bounds, for monitoring; [Histogram] is for
// reports. It is safe for concurrent use. Add costs two atomic additions and does not allocate.
type FixedHistogram struct {
	bounds []uint64
	counts []atomic.Uint64 // one more than bounds, for numbers above all of them
	sum    atomic.Uint64
}

// NewFixedHistogram returns a FixedHistogram with one bucket per bound, for numbers up to that
// bound and above the previous one. It panics if the bounds do not ascend.
func NewFixedHistogram(bounds []uint64) *FixedHistogram {
	for i := 1; i < len(bounds); i++ {
		if bounds[i] <= bounds[i-1] {
			panic("histogram: bounds must ascend")
		}
	}
	return &FixedHistogram{bounds: bounds, counts: make([]atomic.Uint64, len(bounds)+1)}
}

// Add counts n.
func (h *FixedHistogram) Add(n uint64) {
	i := 0
	for i < len(h.bounds) && n > h.bounds[i] {
		i++
	}
	h.counts[i].Add(1)
	h.sum.Add(n)
}

// Counts is the state of a [FixedHistogram] at one time.
type Counts struct {
	Bounds []uint64 // ascending
	AtMost []uint64 // how many numbers were at most each bound
	Count  uint64   // of all numbers
	Sum    uint64   // of all numbers
}

// Counts returns the current counts. During calls of Add,
// Sum may include a few numbers more or fewer than Count.
func (h *FixedHistogram) Counts() Counts {
	c := Counts{Bounds: slices.Clone(h.bounds), AtMost: make([]uint64, len(h.bounds)), Sum: h.sum.Load()}
	for i := range h.counts {
		c.Count += h.counts[i].Load()
		if i < len(c.AtMost) {
			c.AtMost[i] = c.Count
		}
	}
	return c
}

// Steps returns the bounds low, 2 low, 5 low, 10 low, 20 low and so on, up to high.
func Steps(low, high uint64) (bounds []uint64) {
	for {
		for _, n := range []uint64{low, 2 * low, 5 * low} {
			if n > high {
				return bounds
			}
			bounds = append(bounds, n)
		}
		low *= 10
	}
}
