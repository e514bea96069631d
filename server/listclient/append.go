package listclient

import (
	"context"
	"fmt"

	"paxos/server/value"
)

// Append appends v and returns its position. It fails when ctx
// ends, or soon after Config.GiveUp. Errors are of type *Error.
func (c *Client) Append(ctx context.Context, v value.Value) (Position, error) {
	return c.Begin(ctx, v).Wait(ctx)
}

// AppendAll appends values in their order and returns the position of each.
// Values of other clients may appear between them. If it fails, it returns
// the positions of the leading values that are known to be in the list; the
// error's outcome applies to the others (Unknown: to some of them).
func (c *Client) AppendAll(ctx context.Context, values []value.Value) ([]Position, error) {
	for i, v := range values {
		if err := c.fits(v); err != nil {
			err.Message = fmt.Sprintf("value %d of %d: %s", i, len(values), err.Message)
			return nil, err
		}
	}
	if len(values) == 0 {
		return nil, nil
	}
	g := newGroup(len(values))
	g.timeout.Store(int64(timeoutOf(ctx)))
	c.appends.put(ctx, g, values...)
	c.appends.wait(ctx, g)
	if g.err != nil {
		return g.known(), g.err
	}
	return g.positions, nil
}

// Go appends v without waiting for the result. It blocks only while the queue
// (Config.QueueBytes) is full; ctx applies to that wait only. Values that one
// goroutine passes to Go appear in the list in that order, as long as no call
// fails. done is called exactly once, possibly before Go returns. It must
// neither block nor call Close: the results of other calls wait for it.
func (c *Client) Go(ctx context.Context, v value.Value, done func(Position, error)) {
	if err := c.fits(v); err != nil {
		done(Position{}, err)
		return
	}
	g := c.appends.single()
	g.then = done
	c.appends.put(ctx, g, v)
}

// Pending is an append that Begin has started. All copies of it share one Wait.
type Pending struct {
	a     *appender
	group *group
	waits uint64 // number of earlier Waits of the group
	err   *Error // reason why the append was not started
}

// Begin starts an append; Wait returns its result. So one goroutine can have many
// appends in flight, at a lower cost than a goroutine for each. Begin blocks only while
// the queue (Config.QueueBytes) is full; ctx applies to that wait only. Values that one
// goroutine appends with Begin appear in the list in that order, as long as none fails.
func (c *Client) Begin(ctx context.Context, v value.Value) Pending {
	if err := c.fits(v); err != nil {
		return Pending{err: err}
	}
	g := c.appends.single()
	p := Pending{a: c.appends, group: g, waits: g.waits.Load()}
	c.appends.put(ctx, g, v)
	return p
}

// Wait returns what Append would. If ctx ends first, it returns an error that reports
// whether the value was sent. It may be called once for each Begin, in any order, or
// not at all. A second call panics, even on a copy. After Close it returns immediately.
func (p Pending) Wait(ctx context.Context) (Position, error) {
	if p.err != nil {
		return Position{}, p.err
	}
	g := p.group
	if g == nil {
		panic("listclient: Wait called on a Pending that Begin did not return")
	}
	if !g.waits.CompareAndSwap(p.waits, p.waits+1) {
		panic("listclient: Wait called twice for the same Begin")
	}
	select {
	case <-g.done: // the usual case with many appends in flight
	default:
		g.timeout.Store(int64(timeoutOf(ctx)))
		p.a.wait(ctx, g)
	}
	if g.err != nil {
		return Position{}, g.err // g is not reused: a batch may still refer to it
	}
	at := g.one[0]
	g.pool.Put(g)
	return at, nil
}

// Position is the position of an appended value.
type Position struct {
	Index    uint64 // in the list, from 0
	Instance uint64 // that decided the value or a later one of the same batch; 0 if no longer known
}

func (c *Client) fits(v value.Value) *Error {
	if n := len(v.String()); n > c.cfg.MaxValue {
		return &Error{Code: codeTooLarge, Outcome: NotDone, Message: fmt.Sprintf("the value has %d bytes as JSON, the limit is %d", n, c.cfg.MaxValue)}
	}
	return nil
}

// Values are queued in rows, so that those of one call are sent together if possible.
const (
	rowValues = 256
	rowBytes  = 48 << 10 // less than the smallest queue
)

// put queues the values of a group. If that fails, it ends the group with an error.
func (a *appender) put(ctx context.Context, g *group, values ...value.Value) {
	a.once.Do(a.start)
	for at := 0; at < len(values); {
		weight, n := a.weight(values[at]), 1
		for at+n < len(values) && n < rowValues && weight+a.weight(values[at+n]) <= rowBytes {
			weight += a.weight(values[at+n])
			n++
		}
		if err := a.reserve(ctx, weight); err != nil {
			a.abandonGroup(g, err)
			return
		}
		if !a.enqueue(g, values[at:at+n], at, weight) {
			return
		}
		at += n
	}
}

// reserve waits for space in the queue.
func (a *appender) reserve(ctx context.Context, weight int64) *Error {
	if a.space.TryAcquire(weight) {
		return nil
	}
	ctx, cancel := a.c.within(ctx)
	defer cancel()
	if a.space.Acquire(ctx, weight) != nil {
		return a.c.interrupted(ctx, NotDone, nil)
	}
	return nil
}

// enqueue returns false if the group has ended, or
// if it ends the group because the client is closed.
func (a *appender) enqueue(g *group, values []value.Value, at int, weight int64) bool {
	a.mu.Lock()
	dead, over := g.dead, a.over
	if !dead && !over {
		for i, v := range values {
			a.queue.push(command{value: v, group: g, at: at + i})
		}
		g.waiting += len(values)
		a.more.Signal()
		if a.mayAdd() {
			a.full.Broadcast()
		}
	}
	a.mu.Unlock()
	if dead || over {
		a.space.Release(weight)
	}
	if over {
		a.abandonGroup(g, closed(NotDone))
	}
	return !dead && !over
}

// wait waits until the group ends. If ctx ends first, it ends the group.
func (a *appender) wait(ctx context.Context, g *group) {
	select {
	case <-g.done:
	case <-ctx.Done():
		a.abandonGroup(g, cancelled(NotDone, causeOf(ctx)))
		<-g.done
	}
}

// abandonGroup ends a group that no caller waits for. Queued commands are removed. Commands that
// were sent continue, because their numbers are in use, but their outcome is not reported.
func (a *appender) abandonGroup(g *group, err *Error) {
	a.mu.Lock()
	g.dead = true
	sent := g.sent
	if g.waiting > 0 {
		a.purge()
	}
	a.mu.Unlock()
	if sent {
		err = err.with(Unknown)
	}
	g.failed(err)
}
