package rtt

import "time"

// A connection loses nothing when it is slow: it queues. A repetition then waits in front of the
// messages that follow, which become late and are repeated too, until the link carries mostly copies.

const (
	// slowRate is the lowest rate that is expected of a connection, in bytes per second.
	slowRate = 256 << 10
	// datagramBytes is the most that must cross a link before the receiver can show progress.
	datagramBytes = 64 << 10
	// maxDoublings limits a Grace to 2 s.
	maxDoublings = 3
)

// Transfer returns how long a slow connection may show no progress with that many bytes in flight.
func Transfer(bytes int) time.Duration {
	return time.Duration(min(bytes, datagramBytes)) * time.Second / slowRate
}

// Grace is the time by which a timeout is extended on a connection. It is doubled when copies
// are sent, and stays so until something arrives that was sent only once: no copies are queued then (Karn).
type Grace struct{ doublings int }

// For returns the extension with that many bytes in flight.
func (g Grace) For(bytes int) time.Duration { return Transfer(bytes) << g.doublings }

// Extend records that copies were sent.
func (g *Grace) Extend() { g.doublings = min(g.doublings+1, maxDoublings) }

// Reset records that no copies are queued.
func (g *Grace) Reset() { g.doublings = 0 }
