package apply

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"paxos/internal/node"
)

// results passes the machine's results to the Proposes that wait for them. The node's
// loop registers the position of a command before any View contains it, so the reader
// of the list finds the proposal. Positions are registered in ascending order.
type results struct {
	next  *atomic.Uint64 // the position of the reader
	count atomic.Int64   // len(waiting)

	mu      sync.Mutex
	waiting []*node.Proposal // ascending by index
	ended   error            // why there will be no more results
}

// MaxWaiting limits the commands that wait for the machine. Above it, Propose
// is refused, because the machine is slower than its callers. Above fewResults,
// waiting commands do not keep the memory of their payloads (rule 8).
const (
	MaxWaiting = 16 << 10
	fewResults = 1 << 10
)

// busy reports whether too many commands wait.
func (r *results) busy() bool { return r.count.Load() >= MaxWaiting }

// placed registers proposals whose commands are now in the list.
func (r *results) placed(proposals []*node.Proposal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range proposals {
		switch {
		case r.ended != nil:
			fail(p, r.ended)
		case p.Index() < r.next.Load(): // the reader was restored from an image ahead of the list
			fail(p, errPassed)
		default:
			r.wait(p)
		}
	}
	r.count.Store(int64(len(r.waiting)))
}

func (r *results) wait(p *node.Proposal) {
	n := len(r.waiting)
	if n > 0 && r.waiting[n-1].Index() >= p.Index() {
		panic(fmt.Sprintf("engine: results out of order: %d after %d", p.Index(), r.waiting[n-1].Index()))
	}
	if n >= fewResults {
		p.LetGo()
	}
	r.waiting = append(r.waiting, p)
}

// take removes the proposals whose commands are below index, and appends them to taken.
func (r *results) take(taken []*node.Proposal, index uint64) []*node.Proposal {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := 0
	for n < len(r.waiting) && r.waiting[n].Index() < index {
		n++
	}
	taken = append(taken, r.waiting[:n]...)
	r.waiting = slices.Delete(r.waiting, 0, n)
	r.count.Store(int64(len(r.waiting)))
	return taken
}

// end fails all waiting proposals, and all later ones.
func (r *results) end(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = err
	failAll(r.waiting, err)
	r.waiting = nil
	r.count.Store(0)
}

// fail reports that the command is in the list, but that there will be no result.
func fail(p *node.Proposal, err error) {
	p.Fail(fmt.Errorf("%w: the command is in the list at %d, but its result is not known on this node: %w", node.ErrUnknown, p.Index(), err))
}

func failAll(waiting []*node.Proposal, err error) {
	for _, p := range waiting {
		fail(p, err)
	}
}
