package frontend

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"paxos/client"
	"paxos/internal/node/features"
	"paxos/internal/node/messages"
	"paxos/list"
	"paxos/protocol"
)

// Frontend is the front end of a list server. It forwards the commands of the server's
// clients to the leader, and takes the answers from what this server applies itself. So it
// needs no acknowledgement from the leader, and an answered command is in this server's list.
//
// Commands without a session go through a session of the front end's own, with the core that
// multicast clients use (package client). Commands of a client's session keep the client's
// sequence numbers (sessionAppend). Reads are in reads.go, and the end of the own session in session.go.
//
// It is part of the deterministic machine: it has no goroutine and no clock.
type Frontend struct {
	cfg        Config
	list       *list.State
	leader     protocol.Ballot // the ballot of the last known leader
	mustResend bool            // messages to that leader were lost or refused
	behind     bool            // the list lacks decided instances, which may have the answers

	client      *client.Client     // numbers, sends and repeats the commands of the own session
	nonce       protocol.Nonce     // opens the own session
	session     protocol.SessionID // the own session; 0 until it is open
	placed      protocol.Seq       // the last command of the own session whose position was returned
	queue       fifo[*Call]        // calls with payloads that were not offered to client yet
	queuedBytes int                // total size of the payloads that were not offered
	flight      fifo[*Call]        // calls with payloads that were offered, but have no position yet

	appended uint64  // the number of the last call that has entered the queue
	drains   []drain // see settle.go

	appends      map[protocol.SessionID][]*sessionAppend
	sessionBytes int                        // total size of the session appends, in bytes
	progress     progress                   // of the session appends
	opens        map[protocol.Nonce][]*Call // calls that wait for a session that is being opened
	changes      []*change                  // of the members
	retains      []*retain                  // of the list
	otherCalls   int                        // number of session appends, changes, retains, and calls that wait for openings
	dueAt        protocol.Time              // when to repeat session appends and openings; 0: there are none

	reads        reads
	barrierBytes int     // total size of the calls that wait for a barrier, in bytes
	finished     []*Call // answered, but not taken yet
	taken        []*Call // the last result of TakeFinished, whose next call reuses the memory
	Out          protocol.Output
}

type Config struct {
	Self        protocol.Peer
	SubmitBytes int    // maximum size of the commands in one Submit
	WindowBytes int    // commands in flight without a session; 0: the client core's default
	Seed        uint64 // a different one for each start of the server
	// Nonce returns a random nonce for a session.
	Nonce func() protocol.Nonce

	Bindings    *protocol.StoreBindings // of the process
	Dependable  func() bool             // reports whether a change of the members may count on this process; nil: always
	Features    *features.Table         // of the process; nil: it is not a member
	ElectionMax time.Duration           // if it is long, the network is slow, and a majorityCheck waits longer
}

const (
	// MaxBytes limits the payloads that wait to be offered,
	// and MaxCalls the waiting calls of all kinds.
	MaxBytes = 4 << 20
	// MaxSessionBytes limits the commands of clients' sessions: those that are next in their sessions, and as many others.
	MaxSessionBytes = 2 * MaxBytes
	MaxCalls        = 16 << 10
	// repeatAfter is the delay before small requests are sent again, and session appends are checked.
	repeatAfter = 100 * time.Millisecond
)

func New(cfg Config, l *list.State) *Frontend {
	f := &Frontend{cfg: cfg, list: l, appends: map[protocol.SessionID][]*sessionAppend{}, opens: map[protocol.Nonce][]*Call{}}
	f.reads.id = cfg.Seed >> 1 // far from those of this server's earlier runs
	f.reopen()
	return f
}

// Held returns the size, in bytes, of the commands without a session that were not offered yet,
// of those with a session, and of the calls that wait for a barrier. Each is at most MaxBytes,
// except that replaceSession returns a window of commands to the first.
func (f *Frontend) Held() (queued, inSessions, behind int) {
	return f.queuedBytes, f.sessionBytes, f.barrierBytes
}

// Waiting returns the number of calls that wait for their answers.
func (f *Frontend) Waiting() int {
	return f.queue.len() + f.flight.len() + f.otherCalls + len(f.drains) + f.reads.waiting()
}

// Idle reports whether no call waits, and no command is in flight.
func (f *Frontend) Idle() bool { return f.Waiting() == 0 && f.client.Outstanding() == 0 }

// Append queues a call without a session. Flush gives its payloads their numbers in the own session.
func (f *Frontend) Append(c *Call) {
	size := 0
	for _, p := range c.payloads {
		if err := f.client.Fits(len(p)); err != nil {
			f.finish(c, err)
			return
		}
		size += protocol.PayloadSize(len(p))
	}
	switch {
	case len(c.payloads) == 0:
		f.finish(c, nil)
	case size > MaxBytes:
		f.finish(c, fmt.Errorf("%w: %d bytes at once, the limit is %d", ErrTooLong, size, MaxBytes))
	case !c.Admitted() && !f.hasRoom(size): // an admitted call has its share of another limit
		f.finish(c, ErrBusy)
	default:
		f.appended++
		c.number = f.appended
		f.queuedBytes += size
		f.queue.push(c)
	}
}

// hasRoom reports whether the queue can take a call with payloads of the given size (rule 8).
func (f *Frontend) hasRoom(size int) bool {
	return f.queuedBytes+size <= MaxBytes && f.Waiting() < MaxCalls
}

func (f *Frontend) Open(now protocol.Time, n protocol.Nonce, c *Call) {
	if f.Waiting() >= MaxCalls {
		f.finish(c, ErrBusy)
		return
	}
	if !c.Begin() {
		return
	}
	f.opens[n] = append(f.opens[n], c)
	f.otherCalls++
	f.Out.Send(protocol.GroupProposers, &protocol.Open{Nonce: n})
	f.arm(now)
}

func (f *Frontend) arm(now protocol.Time) {
	if f.dueAt == 0 {
		f.dueAt = now.Add(repeatAfter)
	}
}

// Flush offers as many commands as fit the window. Messages to send are added to Out.
// leader is the ballot of the leader, or zero while none is known.
func (f *Frontend) Flush(now protocol.Time, leader protocol.Ballot) {
	// Sending commands again is safe, because the list applies each number of a session once.
	mayLackRequests := leader != f.leader || f.mustResend
	if !leader.IsZero() && mayLackRequests {
		f.leader = leader
		f.mustResend = false
		f.repeat(now, true)
		f.reads.repeat(f, now)
		f.client.NewLeader(now)
	}
	for f.queue.len() > 0 && !f.awaitsSession() && f.offer(f.queue.front()) {
		f.queue.pop()
	}
	if f.client.Outstanding() > 0 {
		f.runClient(func() { f.client.Flush(now, &f.Out) })
	}
	f.reads.flush(f, now)
}

// Leader returns the last leader that was known, or 0.
func (f *Frontend) Leader() protocol.NodeID { return f.leader.Proposer }

// Resend reports that messages to a server were lost or refused.
func (f *Frontend) Resend(to protocol.NodeID) { f.mustResend = f.mustResend || to == f.leader.Proposer }

// SetBehind reports whether the list lacks decided instances. Meanwhile, no command counts as late.
func (f *Frontend) SetBehind(behind bool) { f.behind = behind }

// awaitsSession reports whether the own session opens only when this server has caught
// up. Calls stay in the queue until then, from which their callers can withdraw them.
func (f *Frontend) awaitsSession() bool {
	return f.behind && f.session == 0 && f.client.Outstanding() > 0
}

// offer passes a call's payloads to the client core,
// and reports whether it has accepted all of them.
func (f *Frontend) offer(c *Call) bool {
	// Begin races with a caller that stops waiting. If the caller wins, nothing of its call may be sent.
	if withdrawn := c.offered == 0 && !c.Begin(); withdrawn {
		f.forget(c)
		c.leave()
		return true
	}
	if c.batch.Count > 0 {
		return f.offerBatch(c)
	}
	for c.offered < len(c.payloads) {
		p := c.payloads[c.offered]
		offer := f.client.Offer
		if c.Parts {
			offer = f.client.OfferPart
		}
		if !offer(p) {
			return false
		}
		all := f.flight.all()
		if inFlight := len(all) > 0 && all[len(all)-1] == c; !inFlight {
			f.flight.push(c)
		}
		c.offered++
		f.queuedBytes -= protocol.PayloadSize(len(p))
	}
	return true
}

// forget subtracts the payloads of a call that were not offered from the size of the queue.
func (f *Frontend) forget(c *Call) {
	for _, p := range c.payloads[c.offered:] {
		f.queuedBytes -= protocol.PayloadSize(len(p))
	}
}

// Applied handles the effects of instance i, which was just applied.
func (f *Frontend) Applied(now protocol.Time, i protocol.Instance, e *protocol.Effects) {
	for _, o := range e.Opened {
		f.opened(now, o)
	}
	evicted := len(e.Opened) > 0 && f.lostSession()
	for _, a := range e.Advanced {
		if a.Session == f.session && evicted {
			f.abandonSession() // the indexes of these commands are gone with it
			evicted = false
		} else if a.Session == f.session {
			f.advance(now, a.Through, i)
		} else if len(f.appends) > 0 {
			f.answerAppends(now, a.Session, a.Through, i)
		}
	}
	// The list also ends a session that refers to trimmed data, and then
	// does not report which of its commands in this instance were applied.
	outcomeUnknown := evicted && slices.Contains(e.Expired, f.session) && f.refersToData()
	if evicted && !outcomeUnknown {
		f.replaceSession()
	}
	for _, id := range e.Expired {
		f.expired(id)
	}
	if e.Members {
		f.askChanges(now)
	}
	if len(f.retains) > 0 {
		f.askRetains(now, false)
	}
	f.reads.applied(f, now, i)
}

// CaughtUp is Applied for a peer's checkpoint, whose effects are unknown.
func (f *Frontend) CaughtUp(now protocol.Time) {
	if f.lostSession() {
		f.abandonSession() // it may have applied any of the commands in flight
	} else if last, ok := f.list.Session(f.session); ok {
		f.advance(now, last, 0)
	}
	for _, id := range slices.Sorted(maps.Keys(f.appends)) {
		if last, ok := f.list.Session(id); ok {
			f.answerAppends(now, id, last, 0)
		}
	}
	f.askChanges(now)
	f.askRetains(now, false)
	f.reads.applied(f, now, f.list.Applied())
}

func (f *Frontend) opened(now protocol.Time, o protocol.Opened) {
	if o.Nonce == f.nonce && f.session == 0 {
		f.session = o.Session
		f.runClient(func() { f.client.Step(now, protocol.Sender{Peer: f.cfg.Self}, &o, &f.Out) })
	}
	calls := f.opens[o.Nonce]
	delete(f.opens, o.Nonce)
	f.otherCalls -= len(calls)
	for _, c := range calls {
		c.Session = newHandle(o.Session, o.Nonce)
		f.finish(c, nil)
	}
}

// advance answers the front end's own commands up to through with their positions.
func (f *Frontend) advance(now protocol.Time, through protocol.Seq, i protocol.Instance) {
	for f.placed < through {
		if f.flight.len() == 0 { // another client has guessed this session, and used it
			f.reopen()
			return
		}
		f.placed++
		c := f.flight.front() // the list applies a session's commands in the order in which they were offered
		// A result is lost if a peer's checkpoint has applied more commands at once than the list keeps results.
		index, err := f.placeOf(f.session, f.placed, ErrUnknown)
		c.Err = cmp.Or(c.Err, err)
		c.Placed = append(c.Placed, Placed{Index: index, Instance: i})
		if len(c.Placed) == len(c.payloads) {
			f.flight.pop()
			f.finish(c, c.Err)
		}
	}
	ack := protocol.Acks{Acks: []protocol.Ack{{Session: f.session, Through: through}}}
	f.runClient(func() { f.client.Step(now, protocol.Sender{Peer: f.cfg.Self}, &ack, &f.Out) })
}

// runClient calls step, which uses the client core, and immediately copies the
// messages that this sends: they alias memory that the next step may reuse.
func (f *Frontend) runClient(step func()) {
	first := len(f.Out.Now)
	step()
	for i := first; i < len(f.Out.Now); i++ {
		f.Out.Now[i].Msg = messages.Detach(f.Out.Now[i].Msg)
	}
}

// expired fails the calls in flight in a session that the list does not have.
func (f *Frontend) expired(id protocol.SessionID) {
	if id == f.session {
		f.abandonSession()
		return
	}
	f.keepAppends(id, func(g *sessionAppend) bool {
		f.finish(g.call, fmt.Errorf("session %d: %w", id, ErrExpired))
		return false
	})
}

// finish answers a call. Its caller is informed after the turn (TakeFinished).
func (f *Frontend) finish(c *Call, err error) {
	c.Err = err
	f.finished = append(f.finished, c)
}

// TakeFinished removes and returns the answered calls. The result is valid until the next call.
func (f *Frontend) TakeFinished() []*Call {
	f.finishDrains(nil)
	clear(f.taken)
	f.finished, f.taken = f.taken[:0], f.finished
	return f.taken
}

// repeat sends openings and late session appends again, or all of
// them. It drops those for which no caller waits.
func (f *Frontend) repeat(now protocol.Time, all bool) {
	f.dueAt = 0
	for id := range f.appends {
		f.keepAppends(id, func(g *sessionAppend) bool { return g.call.wanted() })
	}
	f.dropOpenings()
	f.askChanges(now)
	f.askRetains(now, true)
	f.repeatAppends(now, all)
	byBytes := func(a, b protocol.Nonce) int { return bytes.Compare(a[:], b[:]) }
	for _, n := range slices.SortedFunc(maps.Keys(f.opens), byBytes) {
		f.Out.Send(protocol.GroupProposers, &protocol.Open{Nonce: n})
		f.arm(now)
	}
}

// dropOpenings removes the openings for which no caller waits.
func (f *Frontend) dropOpenings() {
	for n, calls := range f.opens {
		f.opens[n] = slices.DeleteFunc(calls, func(c *Call) bool { return !c.wanted() })
		f.otherCalls -= len(calls) - len(f.opens[n])
		if len(f.opens[n]) == 0 {
			delete(f.opens, n)
		}
	}
}

// clientDeadline returns when the client core needs a Tick.
func (f *Frontend) clientDeadline() (protocol.Time, bool) {
	at, ok := f.client.Deadline()
	return at, ok && f.client.Outstanding() > 0 && (!f.behind || f.session == 0)
}

func (f *Frontend) Tick(now protocol.Time) {
	if at, ok := f.clientDeadline(); ok && at <= now {
		f.runClient(func() { f.client.Tick(now, &f.Out) })
	}
	if f.dueAt != 0 && f.dueAt <= now {
		f.repeat(now, false)
	}
	f.reads.tick(f, now)
	f.reads.flush(f, now)
}

func (f *Frontend) Deadline() (at protocol.Time, ok bool) {
	earlier := func(t protocol.Time) {
		if t != 0 && (!ok || t < at) {
			at, ok = t, true
		}
	}
	if t, due := f.clientDeadline(); due {
		earlier(max(t, 1))
	}
	earlier(f.dueAt)
	earlier(f.reads.dueAt)
	if t, due := f.reads.nextRequest(); due {
		earlier(max(t, 1))
	}
	return at, ok
}
