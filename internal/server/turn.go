package server

import (
	"context"
	"net/http"
	"sync"
	"time"
)

// Requests with large bodies take turns, in the order of their arrival. Under overload the bodies
// then wait at their senders. In the server's memory, they would keep the garbage collector busy.
const (
	// turnBytes is the size of the bodies that have a turn at a time. It is more than the 4 MiB that
	// the engine has in flight, so that the next bodies are ready. It is also more than the 4 MiB that
	// may wait behind gaps in sessions, so that the requests that fill the gaps get their turns.
	turnBytes = 6 << 20
	// maxTurn is the most that one body counts, and what a body of unknown length counts.
	maxTurn = 1 << 20
	// Bulk requests keep their turns for many appends, so they have a queue of their own. Two of the largest fit.
	bulkTurnBytes = 2 * maxBulkTurn
	maxBulkTurn   = 5 << 20
	// turnTime is how long a sender keeps its turn while its body is incomplete.
	turnTime = 250 * time.Millisecond
)

// awaitTurn waits until the rest of a large body may be read. The caller must stop the timer when
// the body is complete. If the timer fires first, the sender is slow, and continues without a turn.
//
// Turns only pace the senders; Server.bodies bounds the memory. So a request that has waited for
// half of its timeout also continues without a turn, and no other request can block it for longer.
func (x *exchange) awaitTurn() (stopTimer func() bool) {
	none := func() bool { return false }
	ctx, cancel, err := x.waitingOnly()
	if err != nil {
		return none // the handler reports it without waiting
	}
	defer cancel()
	began := time.Now()
	deadline, _ := ctx.Deadline()
	ctx, cancel = context.WithTimeout(ctx, deadline.Sub(began)/2)
	defer cancel()

	turns := x.s.turns
	size := int64(maxTurn)
	if x.bulk {
		turns = x.s.bulkTurns
		size = maxBulkTurn
	}
	if x.r.ContentLength >= 0 {
		size = min(size, x.r.ContentLength)
	}
	err = turns.Acquire(ctx, size)
	x.waited = time.Since(began)
	// The wait does not count as the sender's time.
	_ = http.NewResponseController(x.w).SetReadDeadline(time.Now().Add(x.s.limits.BodyTime))
	if err != nil {
		return none
	}
	x.releaseTurn = sync.OnceFunc(func() { turns.Release(size) })
	return time.AfterFunc(turnTime, x.releaseTurn).Stop
}

// endTurn passes the request's turn on, if it has one.
func (x *exchange) endTurn() {
	if x.releaseTurn != nil {
		x.releaseTurn()
	}
}
