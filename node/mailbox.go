package node

import (
	"sync"

	"paxos/node/internal/frontend"
	"paxos/node/internal/messages"
	"paxos/protocol"
)

// mailbox passes work from other goroutines to the event loop of a list server:
// its own messages that have become durable, and requests from the front end.
type mailbox struct {
	wake func()

	mu             sync.Mutex
	envelopes      []messages.Envelope
	requests       []request
	bytes          int // size of the payloads in requests
	asked          int // number of requests from ask
	spareEnvelopes []messages.Envelope
	spareRequests  []request
	woken          bool // the loop was woken and has not called take since
	closed         bool // the loop has ended
}

// request is work for the event loop. Usually it is to append a call's payloads.
type request struct {
	append *frontend.Call
	do     func(now protocol.Time)
}

// put adds those of the messages that this process sends to itself. It wakes the loop only if there are any.
func (b *mailbox) put(self protocol.Sender, sends []protocol.Send) {
	b.mu.Lock()
	before := len(b.envelopes)
	for _, s := range sends {
		if s.Only == (protocol.Peer{}) || s.Only == self.Peer {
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
	case a.append != nil && a.append.Admitted():
	case len(b.requests) >= frontend.MaxCalls || b.bytes > 0 && b.bytes+size > frontend.MaxBytes:
		b.mu.Unlock()
		return ErrBusy
	}
	b.bytes += size
	b.requests = append(b.requests, a)
	b.unlockAndWake()
	return nil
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
	envelopes, asks := b.envelopes, b.requests
	clear(b.spareEnvelopes)
	clear(b.spareRequests)
	b.envelopes, b.requests = b.spareEnvelopes[:0], b.spareRequests[:0]
	b.spareEnvelopes, b.spareRequests = envelopes, asks
	b.woken, b.bytes, b.asked = false, 0, 0
	return envelopes, asks
}
