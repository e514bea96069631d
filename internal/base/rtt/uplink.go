package rtt

import (
	"sync"
	"sync/atomic"
	"time"
)

// DefaultTimeout is how long an attempt may be silent, unless the client is configured otherwise.
const DefaultTimeout = 2 * time.Second

// BatchesPerTimeout is how many batches must cross the link within the attempt timeout.
const BatchesPerTimeout = 4

const (
	leastBytes = 4 << 10
	firstBytes = 32 << 10
	mostBytes  = 16 << 20 // all that a session can have in flight
	maxGrowth  = 4        // relative to the bytes that were measured

	ordinaryValue = 17 << 10 // the largest value without --max-value, and its request
)

// Uplink learns the speed of a link from the times of appends. It is safe for concurrent use.
type Uplink struct {
	target time.Duration // in which Bytes should cross
	bytes  atomic.Int64  // changes only while mu is held

	mu       sync.Mutex
	measured bool
	overhead time.Duration // of an append, whatever its size: the distance and the disks
}

// NewUplink returns a gauge for attempts that may be silent for timeout.
func NewUplink(timeout time.Duration) *Uplink {
	g := &Uplink{target: timeout / BatchesPerTimeout}
	g.bytes.Store(firstBytes)
	return g
}

// Bytes returns how much crosses the link in a quarter of the timeout, as far as that is known.
func (g *Uplink) Bytes() int { return int(g.bytes.Load()) }

// Answered records how long it took to append some bytes, or to open a session.
func (g *Uplink) Answered(bytes int, took time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.Bytes() < bytes && bytes <= ordinaryValue {
		// The request could not have been smaller. One of twice the size shows whether the link or the disk is slow.
		g.overhead = took
		g.bytes.Store(2 * int64(bytes))
		return
	}
	// A small request also raises the overhead. Otherwise a disk that has become slow would keep batches small for ever.
	if !g.measured || took < g.overhead || bytes <= leastBytes {
		g.measured = true
		g.overhead = took
	}
	transfer := max(took-g.overhead, 1)
	fits := int64(float64(bytes) * min(float64(g.target)/float64(transfer), maxGrowth))
	if transfer > g.target || fits > g.bytes.Load() {
		g.bytes.Store(min(max(fits, leastBytes), mostBytes))
	}
}

// Silent records that an attempt has ended in silence. The next path may be slower.
func (g *Uplink) Silent() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.bytes.Store(min(g.bytes.Load(), firstBytes))
}
