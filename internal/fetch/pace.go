package fetch

import (
	"fmt"

	"paxos/protocol"
)

// Flow control of a Fetcher: the bytes in flight always fit the socket buffer,
// and the chunks in memory stay within their limit. Lost data is requested
// again, piece by piece, after a delay that doubles until something arrives.

// resetTimers resets the timers.
func (f *Fetcher) resetTimers(now protocol.Time) {
	f.delay, f.copied = f.cfg.RetryDelay, 0
	f.retryAt = now.Add(f.delay)
	f.failAt = now.Add(f.idle)
}

// postpone restarts the timers for any piece on a reliable network, because the missing ones may be
// queued behind copies. There are no more copies than a few retries have requested.
func (f *Fetcher) postpone(now protocol.Time, bytes int) {
	if f.copied += bytes; bytes > 0 && f.copied <= 4*f.cfg.Window {
		f.retryAt, f.failAt = now.Add(f.delay), now.Add(f.idle)
	}
}

// requestMore requests more as soon as half of the window is free.
func (f *Fetcher) requestMore(out *protocol.Output) {
	room := f.cfg.Window - f.inFlight()
	if f.err != nil || room < f.cfg.Window/2 {
		return
	}
	for room > 0 {
		b, e, found := f.nextExtent(room)
		if !found {
			return
		}
		b.asked = e.end
		f.ask(b, e, out)
		room -= int(e.end - e.first)
	}
}

func (f *Fetcher) ask(b *blob, e extent, out *protocol.Output) {
	out.SendTo(f.peer, &protocol.Fetch{Target: f.peer, Kind: b.kind, Number: b.number,
		Offset: e.first, Length: e.end - e.first})
}

// inFlight returns the number of bytes that were requested and have not arrived.
func (f *Fetcher) inFlight() int {
	sum := 0
	for _, b := range f.open {
		for _, e := range b.waiting() {
			sum += int(e.end - e.first)
		}
	}
	return sum
}

// nextExtent returns the first bytes that were not requested and for which there is memory.
func (f *Fetcher) nextExtent(room int) (*blob, extent, bool) {
	f.openChunks()
	for _, b := range f.open {
		if b.total == 0 && !f.fits(b, f.guess) {
			continue
		}
		if e, found := b.next(room, f.guess); found {
			return b, e, true
		}
	}
	return nil, extent{}, false
}

// openChunks opens as many of the wanted chunks and pieces as may be in flight at once.
func (f *Fetcher) openChunks() {
	for len(f.queue) > 0 && len(f.open) < maxChunksOpen {
		r := &f.queue[0]
		f.open = append(f.open, &blob{kind: r.kind, number: r.first})
		if r.first++; r.first == r.end {
			f.queue = f.queue[1:]
		}
	}
}

// fits reports whether there is space for a blob of n bytes. The oldest one
// in flight always has space, or none would ever be complete. But complete
// ones must have been taken first, or their size would not be limited.
func (f *Fetcher) fits(b *blob, n int) bool {
	return b == f.open[0] && len(f.ready) == 0 || f.buffered()+n <= f.cfg.MaxBuffered
}

// buffered returns the total size of the blobs in memory, in bytes.
func (f *Fetcher) buffered() int {
	sum := 0
	for _, b := range f.open {
		sum += len(b.data)
	}
	for _, b := range f.ready {
		sum += len(b.Data)
	}
	return sum
}

// Tick requests lost data again, and fails the transfer if nothing has arrived for too long. While
// chunks wait to be taken, the transfer waits for the local disk, and the timeout does not run.
func (f *Fetcher) Tick(now protocol.Time, out *protocol.Output) {
	if at, due := f.Deadline(); !due || now < at {
		return
	}
	switch {
	case f.tickNow:
		f.tickNow = false
		f.resetTimers(now)
	case len(f.ready) > 0:
		f.failAt = now.Add(f.idle)
	}
	f.requestMore(out)
	switch {
	case len(f.open) == 0:
	case now >= f.failAt:
		f.longest = f.idle
		f.fail(fmt.Errorf("%s: nothing came for %s", f.describe(), f.idle))
	case now >= f.retryAt:
		f.retry(out)
		f.delay = min(2*f.delay, f.cfg.MaxRetryDelay)
		f.retryAt = now.Add(f.delay)
	}
}

// Deadline returns when Tick must be called next, or false if nothing is in flight.
func (f *Fetcher) Deadline() (protocol.Time, bool) {
	switch {
	case !f.active || f.err != nil:
		return 0, false
	case f.tickNow:
		return 0, true
	}
	return min(f.retryAt, f.failAt), len(f.open) > 0
}

// retry requests again what was requested and is missing,
// extent by extent. That is never more than the window.
func (f *Fetcher) retry(out *protocol.Output) {
	n := 0
	for _, b := range f.open {
		for _, e := range b.waiting() {
			if n == maxRetries {
				return
			}
			f.ask(b, e, out)
			n++
		}
	}
}
