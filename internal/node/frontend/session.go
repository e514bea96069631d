package frontend

import (
	"fmt"
	"slices"

	"paxos/client"
	"paxos/internal/core/large/reference"
	"paxos/protocol"
)

// The list evicts the session that was unused for longest, which may be the front
// end's own. All releases must evict the same one, so the list cannot spare it.

// reopen starts a new session of the front end's own.
func (f *Frontend) reopen() {
	f.nonce = f.nonceFor(f.cfg.Self.ID)
	f.session = 0
	f.placed = 0
	f.client = client.New(client.Config{
		Nonce: f.nonce, Seed: f.cfg.Seed, SubmitBytes: f.cfg.SubmitBytes, WindowBytes: f.cfg.WindowBytes,
		Window:   MaxCalls,
		Reliable: true, // only list servers send commands
	})
}

// lostSession reports whether the own session was open, and the list no longer has it.
func (f *Frontend) lostSession() bool {
	_, ok := f.list.Session(f.session)
	return f.session != 0 && !ok
}

// replaceSession offers the commands in flight again, in their order, in a new session. The front end
// must have seen the effects of all instances up to the eviction. Commands without a position were then
// not applied, and their copies never will be, because the list does not reuse the id of a session.
func (f *Frontend) replaceSession() {
	calls, waiting := f.flight.all(), f.queue.all()
	for _, c := range calls {
		if len(waiting) > 0 && waiting[0] == c { // partially offered
			waiting = waiting[1:]
		}
		for _, p := range c.payloads[len(c.Placed):c.offered] {
			f.queuedBytes += protocol.PayloadSize(len(p))
		}
		c.offered = len(c.Placed)
	}
	f.flight, f.queue = fifo[*Call]{}, fifo[*Call]{items: slices.Concat(calls, waiting)}
	f.reopen()
}

// abandonSession fails the calls in flight, which may have been applied, and starts a new session.
func (f *Frontend) abandonSession() {
	f.failFlight(fmt.Errorf("%w: the server's own session expired", ErrUnknown))
	f.reopen()
}

// failFlight fails the calls in flight. The session must not be used afterwards.
func (f *Frontend) failFlight(err error) {
	for f.flight.len() > 0 {
		c := f.flight.pop()
		if f.queue.len() > 0 && f.queue.front() == c { // partially offered
			f.queue.pop()
			f.forget(c)
		}
		f.finish(c, err)
	}
}

// refersToData reports whether a command in flight refers to the data of a large value.
func (f *Frontend) refersToData() bool {
	return slices.ContainsFunc(f.flight.all(), func(c *Call) bool {
		return slices.ContainsFunc(c.payloads, func(p []byte) bool {
			_, ok := reference.FirstFragment(p)
			return ok
		})
	})
}

// Abandon fails the calls without a session, because this server will apply no further commands.
func (f *Frontend) Abandon(reason error) {
	if f.flight.len() > 0 {
		f.failFlight(fmt.Errorf("%w: %w", ErrUnknown, reason))
		f.reopen()
	}
	for f.queue.len() > 0 {
		c := f.queue.pop()
		f.forget(c)
		f.finish(c, c.unanswered(reason))
	}
	f.finishDrains(reason) // the others may still apply the commands
}

// Rest releases the buffers of an idle front end.
func (f *Frontend) Rest() {
	f.client.Shrink()
	if len(f.Out.Now) == 0 {
		f.Out.Now = nil // its unused part refers to commands
	}
}
