package frontend

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"paxos/protocol"
)

// Call is a request to the front end, with its answer. The event loop
// fills in the answer; the caller reads it after Done is closed.
type Call struct {
	payloads      [][]byte
	block         []byte // the payloads, encoded as in a protocol.Run; only from NewCall
	Placed        []Placed
	Session       protocol.SessionID // the answer to an opening
	Err           error
	Parts         bool                    // the payloads are parts of large commands
	batch         protocol.Batch          // the payloads are one atomic batch; zero: they are not
	number        uint64                  // in the order of Frontend.Append, from 1
	offered       int                     // number of payloads passed to the client core
	state         atomic.Int32            // callWaits at first, then another constant below
	Done          chan struct{}           // see Answer
	behindBarrier bool                    // a barrier has updated the list for this call
	continuation  func(now protocol.Time) // called after a barrier; nil: only a barrier was requested
	proposal      *Proposal               // that the call belongs to; nil: the answer closes Done
	admitted      *Admission              // that the call has a share of; nil: it is refused if too much waits
	share         int64

	// These are for commands of a client's session, whose caller compares them with the list.
	AppliedFirst bool // if the first commands are applied already, answer with only their positions, and send nothing
	Submitted    bool // the commands were sent to the leader
	Forgotten    int  // number of commands before those in Placed, whose positions are no longer known
}

const (
	callWaits     = iota // not sent to any process yet: it can be withdrawn
	callSent             // other processes may have received it
	callWithdrawn        // withdrawn before it was sent
	callAbandoned        // may have been received, but the caller no longer waits for the answer
)

// NewCall returns a call with a copy of payloads. The event loop may read them after the
// caller has stopped waiting, and has reused their memory.
func NewCall(payloads [][]byte) *Call {
	c := &Call{payloads: slices.Clone(payloads), Done: make(chan struct{})}
	c.block = make([]byte, 0, c.Size())
	for i, p := range payloads {
		c.block = protocol.AppendPayload(c.block, p)
		c.payloads[i] = c.block[len(c.block)-len(p):]
	}
	return c
}

// NewParts returns a call for parts of large commands. It does not copy them, so they must never be modified.
func NewParts(parts [][]byte) *Call {
	return &Call{payloads: parts, Parts: true, Done: make(chan struct{})}
}

// Begin reports whether the caller still waits. If so, the call can no longer be withdrawn.
func (c *Call) Begin() bool { return c.state.CompareAndSwap(callWaits, callSent) || c.wanted() }

// Size returns the encoded size of the payloads, in bytes.
func (c *Call) Size() int { return sizeOf(c.payloads) }

func sizeOf(payloads [][]byte) (bytes int) {
	for _, p := range payloads {
		bytes += protocol.PayloadSize(len(p))
	}
	return bytes
}

// wanted reports whether the caller still waits for the answer.
func (c *Call) wanted() bool { return c.state.Load() <= callSent }

// Answer informs the caller that the answer is complete. The caller may
// then reuse a proposal, so the call must not be accessed after this.
func (c *Call) Answer() {
	if c.proposal != nil {
		c.leave()
		c.Done <- struct{}{} // does not block: the channel has capacity for one
		return
	}
	close(c.Done)
}

// Refuse answers a call with an error before it reaches the front end.
func (c *Call) Refuse(err error) *Call {
	c.Err = err
	c.Answer()
	return c
}

// Wait waits for the answer. If ctx or the server ends first, the error shows
// whether the cluster may have received the call (ErrUnknown) or never will.
// The call's other fields may only be read after Wait has returned nil, or Done is closed.
func (c *Call) Wait(ctx context.Context, ended <-chan struct{}) error {
	var reason error
	select {
	case <-c.Done:
		return c.Err
	case <-ctx.Done():
		reason = Ended(ctx)
	case <-ended:
		reason = ErrStopped
	}
	return c.Withdraw(reason)
}

// Withdraw stops waiting, for the given reason.
func (c *Call) Withdraw(reason error) error {
	select {
	case <-c.Done: // answered at the same moment
		return c.Err
	default:
		return c.unanswered(reason)
	}
}

// unanswered returns the error of a call that gets no answer, for the given reason.
func (c *Call) unanswered(reason error) error {
	if c.state.CompareAndSwap(callWaits, callWithdrawn) || c.state.Load() == callWithdrawn {
		return reason
	}
	c.state.Store(callAbandoned)
	return fmt.Errorf("%w: %w", ErrUnknown, reason)
}

// fifo is a queue that reuses its memory.
type fifo[T any] struct {
	items []T
	first int
}

func (q *fifo[T]) len() int { return len(q.items) - q.first }
func (q *fifo[T]) front() T { return q.items[q.first] }
func (q *fifo[T]) push(x T) { q.items = append(q.items, x) }
func (q *fifo[T]) all() []T { return q.items[q.first:] }
func (q *fifo[T]) pop() (x T) {
	var none T
	x, q.items[q.first] = q.items[q.first], none
	q.first++
	if q.first == len(q.items) {
		q.items, q.first = q.items[:0], 0
	} else if q.first > 64 && q.first > len(q.items)/2 {
		n := copy(q.items, q.items[q.first:])
		clear(q.items[n:])
		q.items, q.first = q.items[:n], 0
	}
	return x
}
