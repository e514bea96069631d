package sim

import (
	"errors"
	"fmt"
	"time"

	"paxos/internal/core/large"
	"paxos/internal/node"
	"paxos/protocol"
)

// serversClient is a client of list servers. It performs one operation at a time, and changes to
// another server after a timeout. Some clients have a session, and retry a command until they know
// that it was applied. The others do not retry, so a command's outcome may stay unknown.
type serversClient struct {
	clientBase
	preferred int // index of the server that it asks first
	session   bool
	reads     int // number of reads per ten operations
	submitter *submitter
	nonce     protocol.Nonce
	handle    protocol.SessionID // 0 until its session is open
	open      []uint32           // unanswered commands of its session
	atomic    *node.Atomic       // of its last append; nil: that is not a batch
	term      uint64             // of its last claim; 0: none
	latest    *placedCommand     // the last acknowledged command of its session; nil: none
	doing     string
	retries   bool // its last append in the session has failed
	lastAcked bool // its final command was acknowledged
	ended     bool
}

func (c *serversClient) begin() {
	c.session = c.rng.IntN(2) == 0
	c.reads = pick(c.rng, 1, 3, 6, 9)
	c.renew()
	c.later()
}

// renew makes it a new client, with a new session if it uses one.
func (c *serversClient) renew() {
	c.life++
	c.preferred = c.rng.IntN(max(len(c.servers()), 1))
	c.handle, c.open, c.nonce = 0, nil, protocol.Nonce{}
	c.latest = nil
	name := fmt.Sprintf("client %d", c.number)
	if c.session {
		c.nonce = drawNonce(c.rng)
		name = fmt.Sprintf("client %d in its session %d", c.number, c.life)
	}
	if c.session || c.submitter == nil {
		c.submitter = c.l.w.checker.newSubmitter(name, c.nonce)
	}
}

func (c *serversClient) servers() []*host { return c.l.w.roles(protocol.RoleServer) }

// later schedules the next operation.
func (c *serversClient) later() {
	c.doing = "thinks"
	c.l.w.after(c.pause(), c.next)
}

// next performs the next operation.
func (c *serversClient) next() {
	h := c.server()
	switch {
	case h == nil:
		c.later()
	case c.l.draining && c.lastAcked && len(c.open) == 0:
		c.read(h)
	case c.session && c.handle == 0:
		c.doing = "opens a session"
		c.ask(h, h.process.OpenSession(c.nonce), func(r *request) {
			if r.call.Err() == nil {
				c.handle = r.call.Session()
			}
			c.proceed(r)
		})
	case len(c.open) > 0:
		if c.atomic == nil && c.retries && len(c.open) < protocol.SessionWindow && !c.l.draining && c.rng.IntN(2) == 0 { // its window has filled meanwhile, so the attempts overlap
			c.open = append(c.open, c.l.w.checker.begins(c.submitter, c.size()))
		}
		c.appendIn(h)
	case !c.l.draining && c.rng.IntN(10) < c.reads:
		c.read(h)
	case c.latest != nil && !c.l.w.plan.machine && !c.l.draining && c.rng.IntN(20) == 0:
		c.reuseNumber(h)
	case !c.l.draining && c.rng.IntN(500) == 0:
		c.renew()
		c.later()
	default:
		c.append(h)
	}
}

// server returns the server to ask, nil if it finds none that is running.
func (c *serversClient) server() *host {
	all := c.servers()
	for range 2 * len(all) {
		if h := all[c.preferred%len(all)]; h.up() && !h.process.Removed() {
			return h
		}
		c.preferred = c.rng.IntN(len(all))
	}
	return nil
}

// elsewhere usually selects another server for the next operation.
func (c *serversClient) elsewhere() {
	if c.rng.IntN(4) > 0 {
		c.preferred = c.rng.IntN(max(len(c.servers()), 1))
	}
}

// proceed schedules the next operation after a request.
func (c *serversClient) proceed(r *request) {
	if r.call.Err() != nil {
		c.elsewhere()
	}
	c.later()
}

// ask is workload.ask with a random timeout.
func (c *serversClient) ask(h *host, call *call, then func(*request)) {
	c.l.ask(h, call, 100*time.Millisecond+upTo(c.rng, 2*time.Second), then)
}

// append appends new commands, in the session if there is one.
func (c *serversClient) append(h *host) {
	c.atomic = nil
	if c.l.w.plan.batches && !c.l.draining && c.rng.IntN(3) == 0 {
		c.appendBatch(h)
		return
	}
	if c.l.w.plan.notes && h.follower != nil && !c.session && !c.l.draining && c.rng.IntN(2) == 0 {
		c.appendNote(h)
		return
	}
	if most := c.l.w.plan.images.large; most > 0 && !c.session && c.rng.IntN(4) == 0 {
		c.appendLarge(h, 1+c.rng.IntN(most))
		return
	}
	if c.l.w.plan.values && !c.session && c.rng.IntN(2) == 0 {
		c.appendLargeValue(h, 1+c.rng.IntN(300))
		return
	}
	var numbers []uint32
	for n := c.batch(); n > 0; n-- {
		numbers = append(numbers, c.l.w.checker.begins(c.submitter, c.size()))
	}
	if c.session {
		c.open = numbers
		c.appendIn(h)
		return
	}
	c.doing = "appends"
	c.ask(h, h.process.Append(c.payloads(numbers)), func(r *request) { c.appended(numbers, r) })
}

// partBytes is the size of the data in one part of a large command.
const partBytes = 50

// appendLarge appends a command in parts as an engine does: first its data, then the last part.
func (c *serversClient) appendLarge(h *host, parts int) {
	j := c.l.w.checker
	number := j.begins(c.submitter, parts*partBytes)
	command := c.submitter.payload(number)
	c.storeData(h, number, large.Data(command, partBytes), func(indexes []uint64) {
		c.doing = "appends the last part of a large command"
		c.ask(h, h.process.AppendParts([][]byte{large.Last(command, indexes)}), func(r *request) {
			if placed := r.call.Placed(); r.call.Err() == nil && j.reference.void[placed[0].Index] {
				c.l.w.count("void large commands", 1)
				c.refused(number)
				return
			}
			c.appended([]uint32{number}, r)
		})
	})
}

// storeData appends the data of a large command or value. If that succeeds, it calls then with its indexes.
func (c *serversClient) storeData(h *host, number uint32, parts [][]byte, then func(indexes []uint64)) {
	c.doing = "appends the data of a large command"
	c.ask(h, h.process.AppendParts(parts), func(r *request) {
		if r.call.Err() != nil || r.life != h.life || !h.up() { // the last part will never be sent
			c.l.w.count("large commands without a last part", 1)
			c.refused(number)
			return
		}
		var indexes []uint64
		for _, p := range r.call.Placed() {
			indexes = append(indexes, p.Index)
		}
		then(indexes)
	})
}

// refused handles the answer that a large command has no effect, and never will.
func (c *serversClient) refused(number uint32) {
	c.l.w.checker.refused(c.submitter, number)
	c.elsewhere()
	c.later()
}

func (c *serversClient) payloads(numbers []uint32) (payloads [][]byte) {
	for _, n := range numbers {
		payloads = append(payloads, c.submitter.payload(n))
	}
	return payloads
}

// appended handles the answer to an append without a session, and schedules the next operation.
func (c *serversClient) appended(numbers []uint32, r *request) {
	j := c.l.w.checker
	err := r.call.Err()
	switch {
	case err == nil:
		c.placed(numbers, r)
		c.lastAcked = c.l.draining
	case errors.Is(err, node.ErrUnknown):
		c.elsewhere()
	default: // the commands have no effect, and never will
		for _, n := range numbers {
			j.refused(c.submitter, n)
		}
		c.elsewhere()
	}
	c.later()
}

// placed records the indexes of applied commands.
func (c *serversClient) placed(numbers []uint32, r *request) {
	j, placed := c.l.w.checker, r.call.Placed()
	if len(placed) != len(numbers) {
		j.fail(checkLinear, "%s received %d indexes for %d commands", c.submitter.name, len(placed), len(numbers))
	}
	for n, p := range placed {
		j.acknowledged(c.submitter, numbers[n], p.Index)
		c.l.w.digest.add(uint64(c.submitter.number)<<32 | p.Index)
	}
}

// appendIn submits the open commands of the session. It is repeated until there is an answer.
func (c *serversClient) appendIn(h *host) {
	c.doing = "appends in its session"
	sent := c.open
	if c.atomic == nil && c.retries { // a client may cut its requests differently each time
		sent = sent[:1+c.rng.IntN(len(sent))]
	}
	var call *call
	if c.atomic != nil {
		call = h.process.AppendAtomic(*c.atomic, c.payloads(sent))
	} else {
		call = h.process.AppendIn(c.handle, protocol.Seq(sent[0]), c.payloads(sent))
	}
	c.ask(h, call, func(r *request) {
		c.retries = r.call.Err() != nil
		switch err := r.call.Err(); {
		case err == nil:
			c.placed(sent, r)
			last := len(sent) - 1
			c.latest = &placedCommand{seq: protocol.Seq(sent[last]), index: r.call.Placed()[last].Index}
			c.open = c.open[len(sent):]
			c.lastAcked = c.l.draining
		case c.conditionFailed(sent, r):
			c.open = nil
		case errors.Is(err, node.ErrForgotten):
			for _, n := range sent {
				c.l.w.checker.acknowledgedUnplaced(c.submitter, n)
			}
			c.open = c.open[len(sent):]
			c.lastAcked = c.l.draining
		// Open commands stay open. A cluster refuses its first batch while a member that it has never heard is down.
		case errors.Is(err, node.ErrExpired), errors.Is(err, node.ErrUnsupported):
			c.renew()
		default:
			c.l.w.note("client %d tries again after an error of %v: %v", c.number, h, err)
			c.elsewhere()
		}
		c.later()
	})
}

// placedCommand is a command of a session, and its index in the list.
type placedCommand struct {
	seq   protocol.Seq
	index uint64
}

// reuseNumber sends another value under the number of an acknowledged command, as
// a client does that has reused its nonce. A server that still has the entry must refuse it.
func (c *serversClient) reuseNumber(h *host) {
	w := c.l.w
	c.doing = "reuses a number of its session"
	c.ask(h, h.process.AppendIn(c.handle, c.latest.seq, [][]byte{[]byte("another value")}), func(r *request) {
		switch err := r.call.Err(); {
		case errors.Is(err, node.ErrConflict):
			w.count("reused numbers refused", 1)
		case err == nil && c.latest.index/chunkEntries >= w.checker.trims.floor:
			w.fail(checkLinear, "%v acknowledges another value as command %d of %s, and drops it", h, c.latest.seq, c.submitter.name)
		}
		c.proceed(r)
	})
}

// read performs a linearizable read of the complete list, or of the state machine if there is one.
func (c *serversClient) read(h *host) {
	c.doing = "reads"
	process := c.l.w.checker.reads()
	c.ask(h, h.process.Read(), func(r *request) {
		if r.call.Err() != nil || r.life != h.life || !h.up() || !r.seen(h) { // no answer, or a restart
			c.elsewhere()
			c.later()
			return
		}
		length := h.length()
		c.l.w.checker.read(h, process, length)
		c.l.w.checker.readSettings(h, process)
		c.l.w.digest.add(length)
		if c.l.draining && c.lastAcked && len(c.open) == 0 {
			c.ended = true
			return
		}
		c.later()
	})
}

func (c *serversClient) drain() {}

func (c *serversClient) done() bool { return c.ended }

func (c *serversClient) state() string {
	return fmt.Sprintf("client %d %s (%d unanswered commands, final command acknowledged: %t)", c.number, c.doing, len(c.open), c.lastAcked)
}

// request is a call to a server's front end.
type request struct {
	call *call
	life int // of the called process
	then func(*request)
	over bool
	at   uint64 // length of the list at the answer; 0: not yet known
}

// seen reports whether the server's state machine, if any, has applied the list as
// of the answer. engine.Read waits for the same.
func (r *request) seen(h *host) bool {
	if h.follower == nil || r.call.Err() != nil {
		return true
	}
	if r.at == 0 {
		r.at = h.process.List().Length()
	}
	return h.length() >= r.at && h.follower.activity != restoring && (h.follower.recalled || !h.w.plan.notes)
}

// length returns the number of entries that a reader of the host sees.
func (h *host) length() uint64 {
	if h.follower != nil {
		return h.follower.applier.Next()
	}
	return h.process.List().Length()
}

// ask calls then with the answer to a call. After the timeout it withdraws the
// call, and Err then reports whether the outcome is unknown.
func (l *workload) ask(h *host, c *call, patience time.Duration, then func(*request)) {
	r := &request{call: c, life: h.life, then: then}
	h.waiting = append(h.waiting, r)
	h.wakeSoon()
	l.w.after(patience, func() {
		if !r.over {
			r.call.Withdraw()
			r.over = true
			r.then(r)
		}
	})
}

// answered delivers the answers that are available after a server's turn.
func (l *workload) answered(h *host) {
	all := h.waiting
	h.waiting = nil
	for _, r := range all {
		switch {
		case r.over:
		case r.life == h.life && h.up() && r.call.Done() && r.seen(h):
			r.over = true
			r.then(r)
		default:
			h.waiting = append(h.waiting, r)
		}
	}
}
