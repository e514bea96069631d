package frontend

import "slices"

// GiveUp answers all waiting calls as if their contexts had ended, because this server
// will apply nothing for a while. Unlike Abandon, it keeps track of the commands in flight.
func (f *Frontend) GiveUp(reason error) {
	fail := func(calls ...*Call) {
		for _, c := range calls {
			f.release(c)
			f.finish(c, c.unanswered(reason))
		}
	}
	for i, c := range f.flight.all() {
		if c.wanted() {
			f.flight.all()[i] = c.orphan()
			if f.queue.len() > 0 && f.queue.front() == c { // partially offered
				f.queue.all()[0] = f.flight.all()[i]
			}
			fail(c)
		}
	}
	for i, c := range f.queue.all() {
		if c.wanted() {
			f.queue.all()[i] = c.orphan()
			fail(c)
		}
	}
	for id := range f.appends {
		f.keepAppends(id, func(g *sessionAppend) bool {
			fail(g.call)
			return false
		})
	}
	// The next repetition removes the changes and trims, because no caller waits for them.
	for _, x := range f.changes {
		if x.call.wanted() {
			fail(x.call)
		}
	}
	for _, x := range f.retains {
		if x.call.wanted() {
			fail(x.call)
		}
	}
	for _, calls := range f.opens {
		fail(calls...)
	}
	f.dropOpenings()
	for _, d := range f.drains {
		fail(d.call)
	}
	f.drains = nil
	f.reads.takeBack()
	for _, request := range f.reads.asked {
		fail(request.calls...)
	}
	fail(f.reads.next...)
	f.reads.asked = nil
	f.reads.next = nil
}

// orphan returns a copy of a call without a session, for which no caller waits. It is dropped unless a part of it was offered.
func (c *Call) orphan() *Call {
	o := &Call{payloads: c.payloads, block: c.block, Placed: slices.Clone(c.Placed), Parts: c.Parts, batch: c.batch, number: c.number, offered: c.offered, Done: make(chan struct{})}
	o.state.Store(callAbandoned)
	return o
}
