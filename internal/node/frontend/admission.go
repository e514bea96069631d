package frontend

import (
	"context"

	"golang.org/x/sync/semaphore"

	"paxos/protocol"
)

// Admission lets callers wait instead of refusing their proposals with ErrBusy. So no later proposal
// of a caller overtakes one that was refused. An admitted proposal has a share of MaxBytes until it is
// answered, in addition to what other callers may have waiting.
type Admission struct {
	free      *semaphore.Weighted // in bytes
	ended     <-chan struct{}     // closed when the event loop has ended
	proposals Proposals
}

// NewAdmission returns an Admission for a server whose event loop closes ended at its end.
func NewAdmission(ended <-chan struct{}) *Admission {
	return &Admission{free: semaphore.NewWeighted(MaxBytes), ended: ended}
}

// Begin is like Proposals.Begin, but waits until the payload is admitted. The payload must have
// a valid size. If there is an error, nothing was begun.
func (a *Admission) Begin(ctx context.Context, payload []byte) (*Call, Pending, error) {
	share := shareOf(protocol.PayloadSize(len(payload)))
	if err := a.enter(ctx, share); err != nil {
		return nil, Pending{}, err
	}
	c, pending := a.proposals.Begin(payload, a.ended)
	c.admit(a, share)
	return c, pending, nil
}

// TryAdmit admits a call if there is space for it.
func (a *Admission) TryAdmit(c *Call) {
	if share := shareOf(c.Size()); a.free.TryAcquire(share) {
		c.admit(a, share)
	}
}

func (c *Call) admit(a *Admission, share int64) {
	c.admitted = a
	c.share = share
}

// shareOf returns the share of a call with payloads of that size. The least one leaves half of MaxCalls for others.
func shareOf(bytes int) int64 { return int64(min(max(bytes, 2*MaxBytes/MaxCalls), MaxBytes)) }

// Enter waits until there is space for a call with the payloads, in the order of arrival. The caller
// must call leave when it no longer waits for the answer. If there is an error, nothing was begun.
func (a *Admission) Enter(ctx context.Context, payloads [][]byte) (leave func(), err error) {
	share := shareOf(sizeOf(payloads))
	if err := a.enter(ctx, share); err != nil {
		return nil, err
	}
	return func() { a.free.Release(share) }, nil
}

// TryEnter is Enter without waiting. It reports whether there was space.
func (a *Admission) TryEnter(payloads [][]byte) (leave func(), ok bool) {
	share := shareOf(sizeOf(payloads))
	return func() { a.free.Release(share) }, a.free.TryAcquire(share)
}

func (a *Admission) enter(ctx context.Context, share int64) error {
	if ctx.Err() != nil {
		return Ended(ctx)
	}
	if a.free.TryAcquire(share) {
		return nil
	}
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-a.ended:
			cancel()
		case <-waiting.Done():
		}
	}()
	switch err := a.free.Acquire(waiting, share); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return Ended(ctx)
	default:
		return ErrStopped
	}
}

// Admitted reports whether the call must not be refused with ErrBusy.
func (c *Call) Admitted() bool { return c.admitted != nil }

// leave returns the call's share, if it has one.
func (c *Call) leave() {
	if c.admitted != nil {
		c.admitted.free.Release(c.share)
		c.admitted = nil
	}
}
