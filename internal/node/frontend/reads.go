package frontend

import (
	"slices"
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// reads contains the front end's linearizable reads (rule 12). Reads that arrive soon
// after a request to the leader share the next request (see rtt.Pace). An answer names the instance
// that this server must have applied; then the reads of that request and of earlier ones continue.
//
// A request may be repeated, to the same leader or another one: all its reads began
// before it was first sent, so any answer to it is recent enough. An answer to a
// request from an earlier run of this server is not, so the first id is random.
type reads struct {
	next     []*Call       // arrived after the last request
	asked    []readRequest // in flight, oldest first
	id       uint64        // of the last request
	lastAt   protocol.Time // when it was first sent
	answered fifo[answeredRead]
	dueAt    protocol.Time // when to ask again; 0: no read waits
	tries    int
	seen     protocol.Instance // the last applied instance at the last tick

	took time.Duration // from the last request that was answered to its answer
}

// readRequest contains the reads that wait for one answer of the leader.
type readRequest struct {
	id    uint64
	at    protocol.Time // when it was first sent to the current leader
	calls []*Call
}

// maxReadRequests limits the requests in flight, while the leader does not answer.
const maxReadRequests = 64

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
	n := len(r.next)
	for _, a := range r.asked {
		n += len(a.calls)
	}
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

// nextRequest returns when the reads that have arrived may be sent, and false if there are none, or they must wait for an answer.
func (r *reads) nextRequest() (protocol.Time, bool) {
	if len(r.asked) == 0 {
		return 0, len(r.next) > 0
	}
	return r.lastAt.Add(rtt.Pace(r.took)), len(r.next) > 0 && len(r.asked) < maxReadRequests
}

// flush asks the leader for the reads that have arrived, if it is time.
func (r *reads) flush(f *Frontend, now protocol.Time) {
	if at, ok := r.nextRequest(); !ok || now < at {
		return
	}
	if r.next = f.wanted(r.next); len(r.next) == 0 {
		return
	}
	r.id++
	r.asked = append(r.asked, readRequest{id: r.id, at: now, calls: r.next})
	r.next, r.lastAt = nil, now
	if len(r.asked) > 1 { // the timer of the oldest request keeps running
		f.Out.Send(protocol.GroupProposers, &protocol.Read{ID: r.id})
		return
	}
	r.tries = 0
	r.ask(f, now)
}

// ask sends the last request, whose answer also serves the earlier ones, and starts the timer.
func (r *reads) ask(f *Frontend, now protocol.Time) {
	f.Out.Send(protocol.GroupProposers, &protocol.Read{ID: r.id})
	r.dueAt = now.Add(rtt.BackOff(askAgainMin, askAgainMax, r.tries))
	r.tries++
}

// repeat asks again immediately, because there is a new leader. An instance
// that the old one had proposed, and named in an answer, may never be decided.
func (r *reads) repeat(f *Frontend, now protocol.Time) {
	r.takeBack()
	if r.dueAt = 0; len(r.asked) > 0 {
		for i := range r.asked {
			r.asked[i].at = now
		}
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
	for i := range r.asked {
		r.asked[i].calls = f.wanted(r.asked[i].calls)
	}
	r.asked = slices.DeleteFunc(r.asked, func(a readRequest) bool { return len(a.calls) == 0 })
	r.next = f.wanted(r.next)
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

// Answer handles the leader's answer to a request in flight.
func (f *Frontend) Answer(now protocol.Time, m *protocol.ReadAt) {
	r := &f.reads
	if len(r.asked) == 0 || m.ID < r.asked[0].id || m.ID > r.id {
		return
	}
	if r.answered.len() == 0 {
		r.seen = f.list.Applied()
	}
	n := 0
	for ; n < len(r.asked) && r.asked[n].id <= m.ID; n++ {
		r.took = now.Sub(r.asked[n].at)
		r.answered.push(answeredRead{at: m.Instance, calls: r.asked[n].calls})
	}
	r.asked = slices.Delete(r.asked, 0, n)
	r.tries, r.dueAt = 0, now.Add(askAgainMax)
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
