package listclient

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/protocol"
)

// appender manages the client's session: the queued commands
// and the batches in flight. Its lanes send the batches.
//
// Invariants:
//   - The batches in inFlight have consecutive numbers. The next batch starts at next.
//   - The numbers in flight, from first to last, are never more than window, because the list
//     keeps the positions of that many.
//   - A batch is repeated only with its original numbers and values, and only while it is the
//     oldest in flight. So at most one batch is repeated at a time, in order.
type appender struct {
	c     *Client
	space *semaphore.Weighted // free space in the queue, in bytes
	once  sync.Once           // starts the lanes
	widen sync.Once           // starts the further lanes for a long round trip

	// turn has a token while a lane takes and writes a batch: requests leave in order. The lane
	// may wait for long meanwhile, and a wait for a mutex would stop the clock of testing/synctest.
	turn chan struct{}
	// singles has groups of one value that ended without an error, for reuse. Clients do not
	// share them, because a channel must not pass between bubbles of testing/synctest.
	singles sync.Pool

	mu              sync.Mutex
	more            sync.Cond  // a lane may find commands to send
	full            sync.Cond  // a batch may be full or due, or none may be in flight
	inFlightChanged sync.Cond  // inFlight has changed
	delivering      sync.Mutex // held while results are delivered: one batch at a time
	queue           deque[command]
	inFlight        []*batch // oldest first
	session         uint64   // 0: none is open
	window          uint64
	next            uint64    // number of the next command
	limit           int       // maximum number of values in a batch
	repeating       int       // lanes that repeat a batch; no new batch is sent meanwhile
	failingSince    time.Time // time of the first failure since the last success; zero: none
	pace            pace
	over            bool
}

// start starts the lanes.
func (a *appender) start() {
	for n := range cmp.Or(a.c.cfg.Pipeline, 2) {
		a.startLane(a.c.cfg.Pipeline == 0 && n == 1)
	}
}

func (a *appender) startLane(extra bool) {
	l := &lane{a: a, sender: a.c.sharedSender(nil, a.shortestTimeout), extra: extra}
	a.c.start(l.run)
}

func (a *appender) takeTurn() { a.turn <- struct{}{} }
func (a *appender) passTurn() { <-a.turn }

// take waits until there are commands to send and fills b with the next
// batch. The caller holds turn. It returns false once the client is closed.
func (a *appender) take(b *batch) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for !a.over && a.c.ctx.Err() == nil { // once Close has begun, b may still have commands to answer
		switch {
		case a.repeating > 0 || a.queue.len() == 0:
			a.more.Wait()
		case a.session == 0:
			a.open()
		case a.free() == 0 || a.linkIsBusy():
			a.more.Wait()
		default:
			a.fill(b)
			a.restartPace()
			if a.mayAdd() {
				a.full.Broadcast()
			}
			return true
		}
	}
	return false
}

// awaitAddition waits until a batch can be sent in addition to
// those in flight. It returns false once the client is closed.
func (a *appender) awaitAddition() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for !a.over && !a.mayAdd() {
		a.full.Wait()
	}
	return !a.over
}

// awaitAdditionOrIdle waits until a batch is full or due, or none is in flight. A smaller
// batch beside another one would occupy its lane while the rest of a full one arrives.
func (a *appender) awaitAdditionOrIdle() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.inFlight) > 0 && !a.mayAdd() {
		a.full.Wait()
	}
}

func (a *appender) mayStillAdd() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.mayAdd()
}

// mayAdd reports whether a batch can be sent in addition to those in flight: one that is full, or due.
func (a *appender) mayAdd() bool {
	n := a.queue.len()
	if n == 0 || a.session == 0 || a.repeating > 0 || len(a.inFlight) == 0 {
		return false
	}
	if a.queue.at(0).large() || a.inFlight[0].commands[0].large() { // one batch would wait at the server for the other
		return false
	}
	if a.isPaced() {
		return a.free() > 0 && (a.pace.due || a.fillsBatch(min(n, int(a.free())))) && !a.linkIsBusy()
	}
	return len(a.inFlight) < 2 && a.fillsBatch(min(n, int(a.free()))) && !a.linkIsBusy()
}

// linkIsBusy reports whether a further batch would only slow down those in flight. A slow
// link makes appends as long as a distant server does, but more lanes do not help with it.
func (a *appender) linkIsBusy() bool { return a.bytesInFlight() > a.c.uplink.Bytes()/2 }

func (a *appender) bytesInFlight() (n int) {
	for _, b := range a.inFlight {
		n += b.bytes
	}
	return n
}

// shortestTimeout implements sender.callers. Queued calls count, because they wait behind the request. So
// do calls in flight that have timed out, so that the next call does not find the client at the same silent server.
func (a *appender) shortestTimeout() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	shortest := noTimeout
	include := func(g *group) { shortest = min(shortest, cmp.Or(time.Duration(g.timeout.Load()), noTimeout)) }
	for _, b := range a.inFlight {
		for _, cmd := range b.commands {
			include(cmd.group)
		}
	}
	for i := range a.queue.len() {
		include(a.queue.at(i).group)
	}
	return shortest
}

// fillsBatch reports whether the bytes of the first n queued values fill
// a batch. It estimates their size by the length of the first one.
func (a *appender) fillsBatch(n int) bool {
	return n > 0 && int64(n)*int64(len(a.queue.at(0).value.String())) >= int64(a.c.batchBytes())
}

// free returns how many further commands the session's window allows.
func (a *appender) free() uint64 {
	if len(a.inFlight) == 0 {
		return a.window
	}
	return a.window - (a.next - a.inFlight[0].first)
}

// open opens a session. If that fails, all queued commands
// fail. mu is held on entry and return, but released meanwhile.
func (a *appender) open() {
	a.mu.Unlock()
	var nonce [16]byte
	rand.Read(nonce[:])
	s, err := a.c.sharedSender(nil, a.shortestTimeout).openSession(nonce)
	a.mu.Lock()
	if err != nil {
		a.refuseQueue(err.with(NotDone))
		return
	}
	a.session, a.window, a.next = s.ID, min(s.Window, protocol.SessionWindow), 1
}

// openSession opens a session. Repetitions of the request
// have the same nonce, so they open only one session.
func (c *Client) openSession(ctx context.Context, nonce [16]byte) (Session, *Error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	return c.newSender(ctx, nil).openSession(nonce)
}

func (l *sender) openSession(nonce [16]byte) (Session, *Error) {
	r := &request{method: http.MethodPost, path: "/v1/sessions", body: fmt.Appendf(nil, `{"nonce":"%x"}`, nonce)}
	r.load = len(r.body)
	body, err := l.exchange(r)
	if err != nil {
		return Session{}, err
	}
	var answer struct{ Client, Window uint64 }
	if json.Unmarshal(body, &answer) != nil || answer.Client == 0 || answer.Window == 0 {
		return Session{}, badAnswer("", fmt.Sprintf("opening a session: %.100q", body))
	}
	l.c.cfg.Log.Debug("session opened", "session", answer.Client)
	l.c.findLeader()
	return Session{answer.Client, answer.Window}, nil
}

// repeats adds to the number of lanes that repeat a batch.
func (a *appender) repeats(by int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pace.roundTrip = 0
	if a.repeating += by; a.repeating == 0 {
		a.more.Signal()
		a.full.Broadcast()
	} else if a.failingSince.IsZero() {
		a.failingSince = time.Now()
	}
}

// oldest waits until b is the oldest batch in flight. It returns false if b is dissolved before.
func (a *appender) oldest(b *batch) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for !b.ended && a.inFlight[0] != b {
		a.inFlightChanged.Wait()
	}
	return !b.ended
}

// finish removes b from the batches in flight. It returns false if b was dissolved before.
func (a *appender) finish(b *batch) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if b.ended {
		return false
	}
	b.ended = true
	at := slices.Index(a.inFlight, b)
	a.inFlight = slices.Delete(a.inFlight, at, at+1)
	a.failingSince = time.Time{}
	a.limit = min(2*a.limit, maxBatch)
	a.more.Signal()
	a.full.Broadcast()
	a.inFlightChanged.Broadcast()
	return true
}

// decide handles a failure of the oldest batch. It returns false if the batch must be sent again.
//
// If it is certain that no request with the batch was or will be applied, the list
// will never see its numbers, and so will not apply anything that follows them in this
// session. It is then safe to give the later batches new numbers in a new session.
func (a *appender) decide(b *batch, err *Error) bool {
	a.mu.Lock()
	since := a.failingSince
	a.mu.Unlock()
	givenUp := !since.IsZero() && time.Since(since) > a.c.cfg.GiveUp
	if givenUp {
		err = a.c.servers.reason(err, since)
	}
	switch {
	case err.Outcome == Done:
		if a.finish(b) {
			fail(b.commands, err)
		}
	case (err.Code == codeExpired || err.Code == codeCluster) && b.unknownOutcome:
		fail(a.abandon(err), err.with(Unknown))
	case givenUp && b.unknownOutcome:
		lost := a.abandon(err)
		a.refuse(err.with(NotDone)) // before any caller is notified and may queue the next value
		fail(lost, err.with(Unknown))
	case givenUp:
		a.restart(b, false)
		a.refuse(err)
		fail(b.commands, err)
	case err.Code == codeExpired:
		a.restart(b, true)
	case err.Code == codeTooLarge && !b.unknownOutcome && len(b.commands) > 1:
		a.mu.Lock()
		a.limit = len(b.commands) / 2 // temporarily: one value may be larger than the server accepts
		a.mu.Unlock()
		a.restart(b, true)
	case err.final() && !b.unknownOutcome:
		a.restart(b, false)
		fail(b.commands, err)
	default:
		return false
	}
	return true
}

// fail ends the groups of commands. The caller must not hold mu, because callbacks run here.
func fail(commands []command, err *Error) {
	for _, cmd := range commands {
		cmd.group.failed(err)
	}
}

// The functions below end a session. They dissolve the
// batches in flight, whose lanes then ignore the responses.

// restart ends the session after its oldest batch b has certainly not been
// applied. It puts the commands of the later batches, and those of b if
// again is set, back at the front of the queue, in order. If again is not
// set, b's groups are dead, and the caller must report the error to them.
func (a *appender) restart(b *batch, again bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !again {
		for _, cmd := range b.commands {
			cmd.group.dead = true
		}
	}
	for _, cmd := range slices.Backward(a.endSession()) {
		a.requeue(cmd)
	}
	a.purge()
}

func (a *appender) requeue(cmd command) {
	if !cmd.group.dead {
		cmd.again = true
		cmd.group.waiting++
		a.queue.pushFront(cmd)
	}
}

// abandon ends the session with an unknown outcome for everything in
// flight. It returns these commands; the caller must end their groups.
func (a *appender) abandon(why *Error) []command {
	a.mu.Lock()
	defer a.mu.Unlock()
	lost := a.endSession()
	for _, cmd := range lost {
		cmd.group.dead = true
	}
	a.purge() // the rest of a call must not overtake what was lost
	if len(lost) > 0 {
		a.c.cfg.Log.Warn("session abandoned", "unknown", len(lost), "error", why)
	}
	return lost
}

// refuse fails all queued commands and resets the time of the first failure.
func (a *appender) refuse(err *Error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failingSince = time.Time{}
	a.refuseQueue(err)
}

// refuseQueue fails all queued commands. Earlier commands of the
// same calls have completed, because nothing is in flight without a
// session. mu is held on entry and return, but released meanwhile.
func (a *appender) refuseQueue(err *Error) {
	var refused []command
	for i := range a.queue.len() {
		cmd := *a.queue.at(i)
		cmd.group.dead = true
		refused = append(refused, cmd)
	}
	a.purge()
	a.mu.Unlock()
	fail(refused, err)
	a.mu.Lock()
}

// close ends the session and fails all commands. The lanes then end on their own.
func (a *appender) close() {
	a.mu.Lock()
	a.over = true
	a.mu.Unlock()
	fail(a.abandon(closed(Unknown)), closed(Unknown))
	a.refuse(closed(NotDone))
	a.mu.Lock()
	a.more.Broadcast()
	a.full.Broadcast()
	a.mu.Unlock()
}

// endSession ends the session and returns the commands that were in flight, in order.
func (a *appender) endSession() (commands []command) {
	for _, b := range a.inFlight {
		b.ended = true
		commands = append(commands, b.commands...)
	}
	a.inFlight, a.session = nil, 0
	a.full.Broadcast()
	a.inFlightChanged.Broadcast()
	return commands
}

// purge removes the commands of dead groups from the queue.
func (a *appender) purge() {
	weight := int64(0)
	a.queue.remove(func(cmd *command) bool {
		if cmd.group.dead {
			cmd.group.waiting--
			weight += a.reserved(*cmd)
		}
		return cmd.group.dead
	})
	a.space.Release(weight)
}
