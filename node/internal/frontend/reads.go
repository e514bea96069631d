package frontend

import (
	"slices"
	"time"

	"paxos/protocol"
)

// reads contains the front end's linearizable reads (rule 12). Reads that arrive while
// a request to the leader is in flight share the next request. An answer names the
// instance that this server must have applied; then all reads of that request continue.
//
// A request may be repeated, to the same leader or another one: all its reads began
// before it was first sent, so any answer to it is recent enough. An answer to a
// request from an earlier run of this server is not, so the first id is random.
type reads struct {
	next     []*Call // arrived after the request in flight
	asked    []*Call // wait for its answer
	id       uint64  // of the request in flight, or of the last one
	answered fifo[answeredRead]
	dueAt    protocol.Time // when to ask again; 0: no read waits
	tries    int
	seen     protocol.Instance // the last applied instance at the last tick

	answeredBy protocol.Peer // the leader that sent the last answer
	askedAt    protocol.Time // when the request in flight was first sent to the current leader
	took       time.Duration // from then until the last answer
}

// answeredRead contains reads that wait until this server has applied an instance.
type answeredRead struct {
	at    protocol.Instance
	calls []*Call
}

const (
	askAgainMin = 20 * time.Millisecond
	askAgainMax = 200 * time.Millisecond
)

func (r *reads) waiting() int {
	n := len(r.next) + len(r.asked)
	for _, a := range r.answered.all() {
		n += len(a.calls)
	}
	return n
}

// Read handles a call for a linearizable read.
func (f *Frontend) Read(c *Call) {
	if f.Waiting() >= MaxCalls {
		f.finish(c, ErrBusy)
		return
	}
	f.reads.next = append(f.reads.next, c)
}

// AfterBarrier continues a call with then, once this server's
// list contains everything that was acknowledged before.
func (f *Frontend) AfterBarrier(c *Call, then func(now protocol.Time)) {
	if f.Waiting() >= MaxCalls {
		f.finish(c, ErrBusy)
		return
	}
	c.continuation = then
	f.barrierBytes += c.Size()
	f.Read(c)
}

// afterBarrier continues a call after its barrier, or answers it if it is only a read.
func (f *Frontend) afterBarrier(now protocol.Time, c *Call) {
	if c.continuation == nil {
		f.finish(c, nil)
	} else if then := f.release(c); c.wanted() {
		then(now)
	}
}

// release removes and returns the continuation of a call that waits for a barrier.
func (f *Frontend) release(c *Call) (then func(now protocol.Time)) {
	if then, c.continuation = c.continuation, nil; then != nil {
		f.barrierBytes -= c.Size()
	}
	return then
}

// flush asks the leader if reads wait and no request is in flight.
func (r *reads) flush(f *Frontend, now protocol.Time) {
	if len(r.asked) > 0 || len(r.next) == 0 {
		return
	}
	r.asked, r.next = r.next, r.asked[:0]
	r.id++
	r.tries = 0
	r.ask(f, now)
}

func (r *reads) ask(f *Frontend, now protocol.Time) {
	if r.tries == 0 {
		r.askedAt = now
	}
	f.Out.Send(protocol.GroupProposers, &protocol.Read{ID: r.id})
	r.dueAt = now.Add(min(askAgainMin<<min(r.tries, 8), askAgainMax))
	r.tries++
}

// repeat asks again immediately, because there is a new leader. An instance
// that the old one had proposed, and named in an answer, may never be decided.
func (r *reads) repeat(f *Frontend, now protocol.Time) {
	r.takeBack()
	if r.dueAt = 0; len(r.asked) > 0 {
		r.tries = 0
		r.ask(f, now)
	}
}

// takeBack makes reads that have their answer ask again.
func (r *reads) takeBack() {
	for r.answered.len() > 0 {
		r.next = append(r.next, r.answered.pop().calls...)
	}
}

// tick asks again, unless no caller waits for the answer any more. Reads that have
// their answer continue to wait as long as this server applies further instances.
func (r *reads) tick(f *Frontend, now protocol.Time) {
	if r.dueAt == 0 || now < r.dueAt {
		return
	}
	r.asked, r.next = f.wanted(r.asked), f.wanted(r.next)
	stuck := r.seen == f.list.Applied()
	if r.seen = f.list.Applied(); stuck {
		r.takeBack()
	}
	r.dueAt = 0
	if r.answered.len() > 0 {
		r.dueAt = now.Add(askAgainMax)
	}
	if len(r.asked) > 0 {
		r.ask(f, now)
	}
}

// wanted removes the calls whose callers no longer wait.
func (f *Frontend) wanted(calls []*Call) []*Call {
	return slices.DeleteFunc(calls, func(c *Call) bool {
		if c.wanted() {
			return false
		}
		f.release(c)
		return true
	})
}

// Answer handles the leader's answer to the request in flight.
func (f *Frontend) Answer(now protocol.Time, m *protocol.ReadAt) {
	r := &f.reads
	if m.ID != r.id || len(r.asked) == 0 {
		return
	}
	if r.answered.len() == 0 {
		r.seen = f.list.Applied()
	}
	r.took = now.Sub(r.askedAt)
	r.answered.push(answeredRead{m.Instance, r.asked})
	r.asked, r.dueAt = nil, now.Add(askAgainMax)
	r.applied(f, now, f.list.Applied())
}

// applied continues the reads that waited for instance i, or an earlier one.
func (r *reads) applied(f *Frontend, now protocol.Time, i protocol.Instance) {
	for r.answered.len() > 0 && r.answered.front().at <= i {
		for _, c := range r.answered.pop().calls {
			f.afterBarrier(now, c)
		}
	}
	if r.answered.len() == 0 && len(r.asked) == 0 {
		r.dueAt = 0
	}
}

// maxPatience limits what patience derives from a barrier, which a fault may have delayed.
const maxPatience = 15 * time.Second

// patience returns how long a call that has just passed its barrier waits for answers of
// other members: least, or longer if the barrier has shown that the links are slow.
func (r *reads) patience(least time.Duration) time.Duration {
	return max(least, min(2*r.took, maxPatience))
}
