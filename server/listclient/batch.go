package listclient

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"paxos/protocol"
	"paxos/server/value"
)

var unknownPosition = Position{Index: math.MaxUint64}

// command is one value to be appended.
type command struct {
	value value.Value
	group *group
	at    int  // in the group
	again bool // queued for the second time; its space was released after the first
}

// large reports whether the servers store the value in fragments. It is sent in a batch of its own.
func (c command) large() bool { return len(c.value.String()) > protocol.MaxPayload }

// bytes returns the length of the value in a request, with its comma.
func (c command) bytes() int { return len(c.value.String()) + 1 }

// commandOverhead is the memory that a queued value takes in addition to its text, in bytes.
const commandOverhead = 128

// weight returns the space that a value takes in the queue. One that is larger takes all of it.
func (a *appender) weight(v value.Value) int64 {
	return int64(min(len(v.String())+commandOverhead, a.c.cfg.QueueBytes))
}

// reserved returns the space in the queue that a command holds.
func (a *appender) reserved(c command) int64 {
	if c.again {
		return 0
	}
	return a.weight(c.value)
}

// group contains the values of one call and its result. It ends once:
// when the positions of all values are known, or at the first error.
type group struct {
	// then, if not nil, is called with the result; otherwise
	// done receives a token. Only groups of one value have then.
	then  func(Position, error)
	done  chan struct{}
	waits atomic.Uint64 // number of Waits, including those before the group was reused
	pool  *sync.Pool    // appender.singles, for a group of one value

	timeout atomic.Int64 // of the caller, as a time.Duration; 0: it has not begun to wait

	// Guarded by appender.mu.
	waiting int  // number of its commands in the queue
	sent    bool // a command has been numbered
	dead    bool // failed, or no caller waits: unsent commands can be dropped

	mu        sync.Mutex
	ended     bool
	left      int // positions that are not known yet
	positions []Position
	one       [1]Position // backs places for a single value
	err       *Error
}

// single returns a group for one value.
func (a *appender) single() *group {
	g, ok := a.singles.Get().(*group)
	if !ok {
		g = &group{done: make(chan struct{}, 1), pool: &a.singles}
	}
	g.waiting, g.sent, g.dead, g.ended, g.left = 0, false, false, false, 1
	g.timeout.Store(0)
	g.one[0] = unknownPosition
	g.positions = g.one[:]
	return g
}

func newGroup(n int) *group {
	return &group{done: make(chan struct{}, 1), left: n, positions: slices.Repeat([]Position{unknownPosition}, n)}
}

// setPosition records the position of a value. After the last
// one, the waiting caller may reuse the group at once.
func (g *group) setPosition(at int, p Position) {
	g.mu.Lock()
	g.positions[at] = p
	g.left--
	last := g.left == 0 && !g.ended
	if last {
		g.ended = true
	}
	g.mu.Unlock()
	if last {
		g.notify(p, nil)
	}
}

// failed ends the group with an error, if it has not ended.
func (g *group) failed(err *Error) {
	g.mu.Lock()
	first := !g.ended
	if first {
		g.ended, g.err = true, err
	}
	g.mu.Unlock()
	if first {
		g.notify(unknownPosition, err)
	}
}

func (g *group) notify(p Position, err *Error) {
	switch {
	case g.then == nil:
		g.done <- struct{}{}
	case err != nil:
		g.then(Position{}, err)
	default:
		then := g.then
		g.then = nil
		g.pool.Put(g)
		then(p, nil)
	}
}

// known returns the positions of the leading values that are known to be in the list.
func (g *group) known() []Position {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := 0
	for n < len(g.positions) && g.positions[n] != unknownPosition {
		n++
	}
	return append([]Position(nil), g.positions[:n]...)
}

// Limits of a batch. The servers pack its commands into
// log values, each of which is decided separately.
const (
	maxBatch  = 1024                                      // commands of one request
	maxValues = 8                                         // log values per request (480 KiB of 1 MiB)
	logValue  = protocol.MaxValue - protocol.ItemOverhead // bytes of payloads in one log value
)

// batchBytes returns the size of a full batch on the client's link.
func (c *Client) batchBytes() int { return min(c.uplink.Bytes(), maxValues*logValue) }

// batch contains consecutive commands that are sent in one request.
// While it is in flight, its lane owns all fields except dissolved.
type batch struct {
	session        uint64
	first          uint64
	commands       []command
	bytes          int  // of its values
	ahead          int  // bytes that were in flight when it was formed
	unknownOutcome bool // the outcome of a request with it is unknown
	ended          bool // its commands were answered or queued again; guarded by appender.mu
}

func (a *appender) fill(b *batch) {
	*b = batch{session: a.session, first: a.next, ahead: a.bytesInFlight(), commands: b.commands[:0]}
	weight := int64(0)
	for range a.ready() {
		cmd := a.queue.pop()
		cmd.group.waiting--
		cmd.group.sent = true
		weight += a.reserved(cmd)
		b.bytes += cmd.bytes()
		b.commands = append(b.commands, cmd)
	}
	a.space.Release(weight)
	a.next += uint64(len(b.commands))
	a.inFlight = append(a.inFlight, b)
}

// ready returns how many of the queued commands, of which there is at least one, go
// in the next batch. If they fill at least one log value, a rest that fills less than
// half of another is left for the next batch: a follower often needs another
// sync for it, which would delay the response to the complete batch.
func (a *appender) ready() int {
	most := min(a.queue.len(), a.limit, int(a.free()))
	values, full, bytes := 1, 0, 0 // log values, commands before the last one, bytes in the last one
	left := a.c.uplink.Bytes()
	for n := range most {
		if left -= a.queue.at(n).bytes(); left < 0 || a.queue.at(n).large() {
			return max(n, 1)
		}
		size := protocol.PayloadSize(len(a.queue.at(n).value.String()))
		if bytes+size > logValue {
			if values == maxValues {
				return n
			}
			values, full, bytes = values+1, n, 0
		}
		bytes += size
	}
	if full > 0 && bytes < logValue/2 {
		return full
	}
	return most
}
