package fetch

import (
	"fmt"
	"slices"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// Flow control of a Fetcher: the bytes in flight fit the link and the socket buffer,
// and the chunks in memory stay within their limit. Lost data is requested
// again, piece by piece, after a delay that doubles until something arrives.

// resetTimers resets the timers.
func (f *Fetcher) resetTimers(now protocol.Time) {
	f.timeouts = 0
	f.copied = 0
	f.retryAt = now.Add(f.timer.Wait(0))
	f.failAt = now.Add(f.idle)
}

// postpone restarts the timers for any piece on a reliable network, because the missing ones may be
// queued behind copies. There are no more copies than a few retries have requested.
func (f *Fetcher) postpone(now protocol.Time, bytes int) {
	if f.copied += bytes; bytes > 0 && f.copied <= 4*f.cfg.Window {
		f.retryAt = now.Add(f.timer.Wait(f.timeouts))
		f.failAt = now.Add(f.idle)
	}
}

// timed is the request by which the link is being measured.
type timed struct {
	blob    *blob // nil: there is none
	first   uint32
	end     uint32
	sentAt  protocol.Time
	arrived int // bytes of all pieces since then
}

// measure handles a new piece.
func (f *Fetcher) measure(now protocol.Time, b *blob, m *protocol.Piece) {
	t, size := &f.timed, len(m.Data)
	t.arrived += size
	if b != t.blob || m.Offset < t.first {
		return
	}
	if t.arrived == size { // the timer waits for the next piece, not for a whole window
		f.timer.Sample(now.Sub(t.sentAt))
	}
	f.path.Sample(size, t.arrived, now.Sub(t.sentAt))
	if m.Offset+uint32(size) >= min(t.end, b.total) {
		t.blob = nil
	}
}

// Resend reports that messages to or from a peer were lost.
func (f *Fetcher) Resend(now protocol.Time, id protocol.NodeID, out *protocol.Output) {
	if id == f.peer.ID {
		f.retry(now, out)
	}
}

// requestMore requests more as soon as half of the window is free.
func (f *Fetcher) requestMore(now protocol.Time, out *protocol.Output) {
	window := min(f.cfg.Window, max(f.path.Window(), rtt.LeastWindow))
	if f.cfg.Reliable { // it drops nothing, so a distant peer need not begin with so little
		window = max(window, f.cfg.Window/8)
	}
	room := window - f.inFlight()
	if f.err != nil || room < window/2 {
		return
	}
	measures := !slices.Contains(f.open, f.timed.blob)
	for room > 0 {
		b, e, found := f.nextExtent(room)
		if !found {
			return
		}
		b.asked = e.end
		f.ask(b, e, out)
		room -= int(e.end - e.first)
		if measures { // the last request, because all others are answered before it
			f.timed = timed{blob: b, first: e.first, end: e.end, sentAt: now}
		}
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
	most := maxChunksOpen
	if f.cfg.Reliable {
		most = maxChunksOpenReliable
	}
	for len(f.queue) > 0 && len(f.open) < most {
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
	f.requestMore(now, out)
	switch {
	case len(f.open) == 0:
	case now >= f.failAt:
		f.longest = f.idle
		f.fail(fmt.Errorf("%s: nothing came for %s", f.describe(), f.idle))
	case now >= f.retryAt:
		f.timeouts++
		f.retry(now, out)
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
func (f *Fetcher) retry(now protocol.Time, out *protocol.Output) {
	f.retryAt = now.Add(f.timer.Wait(f.timeouts))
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
