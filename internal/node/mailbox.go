package node

import (
	"sync"

	"paxos/internal/node/frontend"
	"paxos/internal/node/messages"
	"paxos/protocol"
)

// mailbox passes work from other goroutines to the event loop of a list server:
// its own messages that have become durable, and requests from the front end.
type mailbox struct {
	wake func() // interrupts the loop's wait for messages

	mu             sync.Mutex
	envelopes      []messages.Envelope // this process's messages to itself, whose records are durable
	requests       []request           // in the order of their arrival
	bytes          int                 // size of the payloads in requests
	asked          int                 // number of requests from ask
	spareEnvelopes []messages.Envelope // the envelopes that take returned last; the next take reuses their memory
	spareRequests  []request           // the requests that take returned last, for the same purpose
	woken          bool                // the loop was woken and has not called take since
	closed         bool                // the loop has ended
}

// request is work for the event loop. Usually it is to append a call's payloads.
type request struct {
	append *frontend.Call          // the call for Frontend.Append; a closure would cost an allocation
	do     func(now protocol.Time) // any other work, if append is nil
}

// admitted reports whether the request has passed a frontend.Admission, and so must not be refused with ErrBusy.
func (r request) admitted() bool { return r.append != nil && r.append.Admitted() }

// put adds those of the messages that this process sends to itself. It wakes the loop only if there are any.
func (b *mailbox) put(self protocol.Sender, sends []protocol.Send) {
	b.mu.Lock()
	before := len(b.envelopes)
	for _, s := range sends {
		if reachesSelf := s.Only == (protocol.Peer{}) || s.Only == self.Peer; reachesSelf {
			b.envelopes = append(b.envelopes, messages.Envelope{From: self, Msg: s.Msg})
		}
	}
	if len(b.envelopes) == before {
		b.mu.Unlock()
		return
	}
	b.unlockAndWake()
}

// submit adds a request with payloads of the given size. It returns ErrBusy
// if the mailbox is full: while a slow disk blocks the loop, requests must
// not pile up, even if their callers no longer wait (rule 8). Admitted calls
// have a limit of their own.
func (b *mailbox) submit(a request, size int) error {
	b.mu.Lock()
	switch {
	case b.closed:
		b.mu.Unlock()
		return ErrStopped
	case !a.admitted() && !b.hasRoom(size):
		b.mu.Unlock()
		return ErrBusy
	}
	b.bytes += size
	b.requests = append(b.requests, a)
	b.unlockAndWake()
	return nil
}

// hasRoom reports whether a request with payloads of the given size fits. The caller holds mu.
func (b *mailbox) hasRoom(size int) bool {
	// The first payloads always fit. If they are too long, the front end reports that; ErrBusy would invite a retry.
	fits := b.bytes == 0 || b.bytes+size <= frontend.MaxBytes
	return fits && len(b.requests) < frontend.MaxCalls
}

// ask adds a function whose caller may stop waiting for the answer. It returns
// ErrBusy if too many are pending, for the same reason as submit.
func (b *mailbox) ask(f func(now protocol.Time)) error {
	b.mu.Lock()
	switch {
	case b.closed:
		b.mu.Unlock()
		return ErrStopped
	case b.asked >= frontend.MaxCalls:
		b.mu.Unlock()
		return ErrBusy
	}
	b.asked++
	b.requests = append(b.requests, request{do: f})
	b.unlockAndWake()
	return nil
}

// do adds a function for the loop to call. It does nothing if the loop has ended.
func (b *mailbox) do(f func(now protocol.Time)) {
	b.mu.Lock()
	if b.closed {
		b.mu.Unlock()
		return
	}
	b.requests = append(b.requests, request{do: f})
	b.unlockAndWake()
}

// close makes submit and ask fail from now on, and returns the requests that the loop has not started.
func (b *mailbox) close() []request {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	return b.requests
}

// unlockAndWake unlocks the mailbox and wakes the
// loop, once for everything added since the last take.
func (b *mailbox) unlockAndWake() {
	first := !b.woken
	b.woken = true
	b.mu.Unlock()
	if first {
		b.wake()
	}
}

// empty reports whether the mailbox is empty.
func (b *mailbox) empty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.envelopes) == 0 && len(b.requests) == 0
}

// take removes and returns everything in the mailbox. The result is valid until the next call.
func (b *mailbox) take() ([]messages.Envelope, []request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	envelopes := b.envelopes
	requests := b.requests
	// Two sets of slices alternate, so that the loop reads one without the lock while callers fill the other.
	clear(b.spareEnvelopes)
	clear(b.spareRequests)
	b.envelopes = b.spareEnvelopes[:0]
	b.requests = b.spareRequests[:0]
	b.spareEnvelopes = envelopes
	b.spareRequests = requests
	b.woken = false // under the same lock, so whatever misses this turn wakes the loop again
	b.bytes = 0
	b.asked = 0
	return envelopes, requests
}
