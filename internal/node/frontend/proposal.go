package frontend

import (
	"context"
	"sync"
	"sync/atomic"
)

// Proposal is a payload to be appended to the list, for a caller that waits for the result
// that a reader of Views produces from it. It has one owner at a time, who answers it
// once, and then never accesses it again:
//
//   - The event loop, from Server.Begin on, answers proposals that get no position, and
//     all of them if Options.Placed is not set.
//   - Options.Placed receives those that have a position, and answers with Finish or Fail.
//
// The caller has a Pending, and prepares the Proposal for the next payload only after a
// successful answer. After an error, or if ctx or the server has ended, the owner may
// still hold it, so it is not reused.
type Proposal struct {
	pool    *Proposals
	call    Call
	payload [1][]byte
	place   [1]Placed
	result  any
	waits   atomic.Uint64 // number of Waits for all payloads so far
}

// Pending waits for the answer to a Proposal. All copies share a single Wait.
type Pending struct {
	proposal *Proposal
	waits    uint64          // of the proposal, before this one
	ended    <-chan struct{} // closed when the server has ended
}

// Proposals contains proposals that are ready for the next payload, so that a successful command allocates
// no memory. Each server has its own, because a channel must not leave its bubble of testing/synctest.
// The zero value is ready for use.
type Proposals struct{ spare sync.Pool }

// keptPayload limits the memory that a Proposal keeps for the next payload, in
// bytes. Larger payloads are released once they have their position (rule 8).
const keptPayload = 2 << 10

// PlacedAt returns a Proposal that has a position. It is for tests.
func PlacedAt(index uint64, payload []byte) (*Proposal, Pending) {
	// A pool takes 128 bytes for each processor once it is asked for a spare, so this one is not asked.
	p := new(Proposals).newProposal()
	p.load(payload)
	p.call.Begin()
	p.call.Placed = append(p.call.Placed, Placed{Index: index})
	return p, p.pending(nil)
}

// Begin creates a Proposal from a copy of payload. The call is for
// [Frontend.Append]. ended is closed when the event loop has ended.
func (pool *Proposals) Begin(payload []byte, ended <-chan struct{}) (*Call, Pending) {
	p, found := pool.spare.Get().(*Proposal)
	if !found {
		p = pool.newProposal()
	}
	p.load(payload)
	return &p.call, p.pending(ended)
}

func (pool *Proposals) newProposal() *Proposal {
	p := &Proposal{pool: pool}
	p.call.Done = make(chan struct{}, 1)
	p.call.proposal = p
	return p
}

// load gives p a copy of payload.
func (p *Proposal) load(payload []byte) {
	p.payload[0] = append(p.payload[0][:0], payload...)
	// The call's slices point into the Proposal, so they need no allocation.
	p.call.payloads = p.payload[:]
	p.call.Placed = p.place[:0]
	p.call.Parts = false
}

// Index returns the payload's position in the list. It is for the owner after Options.Placed.
func (p *Proposal) Index() uint64 { return p.place[0].Index }

// Finish answers with a result.
func (p *Proposal) Finish(result any) {
	p.result = result
	p.call.Answer()
}

// Fail answers with an error, because this server will have no result.
func (p *Proposal) Fail(err error) {
	p.call.Err = err
	p.call.Answer()
}

// pending returns the Pending of the caller. It must be called before p is passed on.
func (p *Proposal) pending(ended <-chan struct{}) Pending {
	return Pending{proposal: p, waits: p.waits.Load(), ended: ended}
}

// Wait waits for the answer, or until ctx ends, like Server.Append.
// It need not be called. It panics if it was called before, even on
// a copy, because the Proposal may belong to another caller by now.
func (w Pending) Wait(ctx context.Context) (result any, err error) {
	p := w.proposal
	if p == nil {
		panic("frontend: Wait for what Begin has not begun")
	}
	if !p.waits.CompareAndSwap(w.waits, w.waits+1) {
		panic("frontend: Wait was called twice for what was begun once")
	}
	select {
	case <-p.call.Done: // the usual case if the caller has many in flight
		err = p.call.Err
	default:
		err = p.call.Wait(ctx, w.ended)
	}
	if err != nil {
		return nil, err
	}
	result = p.result
	p.putBack()
	return result, nil
}

// putBack prepares p for the next payload. There must be no other reference to it.
func (p *Proposal) putBack() {
	p.result, p.call.offered = nil, 0
	p.call.state.Store(callWaits)
	p.dropLargePayload()
	p.pool.spare.Put(p)
}

// dropLargePayload releases a large payload. The client core has a copy of it.
func (p *Proposal) dropLargePayload() {
	if cap(p.payload[0]) > keptPayload {
		p.LetGo()
	}
}

// LetGo releases the payload's memory, for an owner with many waiting proposals (rule 8).
func (p *Proposal) LetGo() { p.payload[0] = nil }

// TakePlaced removes the proposals that have a position from calls, and appends them to placed.
func TakePlaced(calls []*Call, placed []*Proposal) (others []*Call, _ []*Proposal) {
	others = calls[:0]
	for _, c := range calls {
		if c.proposal == nil || c.Err != nil {
			others = append(others, c)
			continue
		}
		c.proposal.dropLargePayload()
		placed = append(placed, c.proposal)
	}
	return others, placed
}

// IndexAsResult sets the result of each proposal that has a position to its index.
func IndexAsResult(calls []*Call) {
	for _, c := range calls {
		if c.proposal != nil && c.Err == nil {
			c.proposal.result = c.proposal.Index()
		}
	}
}

// End answers the proposals in the front end, and those in offered, which did not
// reach it, after the event loop has ended. Other calls detect the end themselves.
func (f *Frontend) End(offered []*Call) {
	for _, calls := range [][]*Call{offered, f.queue.all(), f.flight.all(), f.TakeFinished()} {
		for _, c := range calls {
			if c.proposal == nil {
				continue
			}
			if c.Err == nil {
				c.Err = c.unanswered(ErrStopped)
			}
			c.Answer()
		}
	}
}
