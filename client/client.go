package client

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"paxos/internal/base/rtt"
	"paxos/protocol"
)

// ErrExpired is returned when the list no longer has the client's session,
// because other clients have opened too many since. Each unacknowledged
// command was applied once or never; which of these is unknown.
var ErrExpired = errors.New("session expired, outcome unknown")

// ErrTooLong is returned for payloads that no datagram can carry.
var ErrTooLong = errors.New("command too long")

// Client is the core of a client. It is not safe for concurrent use.
//
// Its messages alias its memory: encode the messages in the Output before the next batch of events.
type Client struct {
	cfg         Config
	rng         *rand.Rand
	session     protocol.SessionID // 0 until the first one is open
	open        bool               // the last Open was answered; otherwise no command is in flight
	earlier     protocol.Seq       // commands applied in earlier sessions; the numbers in messages omit them
	err         error
	offered     protocol.Seq // the last command accepted by Offer
	acked       protocol.Seq // commands up to here were applied
	runs        runs
	block       arena
	timer       rtt.Timer
	path        rtt.Path
	ackedAt     protocol.Time // the last acknowledgement, of commands or of an Open
	lost        bool          // with Config.Reliable: all runs in flight must be sent again
	tries       int           // Opens sent; later: timeouts since the last acknowledgement
	dueAt       protocol.Time // when to retransmit; 0: nothing is in flight
	nextBurstAt protocol.Time // when to continue a retransmission; 0: it is complete
	repeated    uint64

	probe      protocol.Ping // the last one
	unanswered int           // probes
	congestion int           // limit of the bytes in flight
	halvedAt   protocol.Time
}

// New returns a client that opens its session at the
// first Flush or Tick. It panics if cfg is invalid.
func New(cfg Config) *Client {
	cfg = cfg.withDefaults()
	return &Client{
		cfg:        cfg,
		rng:        rand.New(rand.NewPCG(cfg.Seed, 0)),
		block:      newArena(cfg.WindowBytes),
		congestion: cfg.WindowBytes,
		timer:      rtt.Timer{Least: cfg.retransmitMin, Most: cfg.retransmitMax, Reliable: cfg.Reliable},
		path:       rtt.Path{Slack: pathSlack},
	}
}

const (
	// leastWindow is how many bytes a client may send before it knows its link.
	leastWindow = 128 << 10
	// pathSlack lets commands queue for 20 ms, in the link or at the leader, which needs a queue to fill its values.
	pathSlack = 10 * time.Millisecond
)

// linkIsFull reports whether a further command would only lengthen the queue of a link that drops datagrams.
func (c *Client) linkIsFull(size int) bool {
	return !c.cfg.Reliable && c.runs.len > 0 && c.block.used()+size > min(max(c.path.Window(), leastWindow), c.congestion)
}

// Fits returns an error (ErrTooLong) if a payload of n bytes is too long for Offer.
func (c *Client) Fits(n int) error {
	if n > protocol.MaxPayload || protocol.PayloadSize(n) > c.cfg.SubmitBytes {
		return fmt.Errorf("%w: %d bytes, the limit here is %d", ErrTooLong, n, c.Limit())
	}
	return nil
}

// Limit returns the maximum length of a payload, in bytes.
func (c *Client) Limit() int {
	limit := min(protocol.MaxPayload, c.cfg.SubmitBytes-1)
	for protocol.PayloadSize(limit) > c.cfg.SubmitBytes {
		limit--
	}
	return limit
}

// Offer copies the next command into the window, for the next Flush to send. It returns false while
// the window is full, and always after the client has failed (Err). The payload must pass Fits.
func (c *Client) Offer(payload []byte) bool {
	return c.offer(payload, protocol.PayloadSize(len(payload)), protocol.AppendPayload)
}

// OfferPart is Offer for a part of a large command (package internal/core/large).
func (c *Client) OfferPart(part []byte) bool {
	return c.offer(part, protocol.PartSize(len(part)), protocol.AppendPart)
}

// offer copies a command, which takes size bytes when it is appended to a block.
func (c *Client) offer(payload []byte, size int, appendTo func(block, payload []byte) []byte) bool {
	if err := c.Fits(len(payload)); err != nil {
		panic("client: offered without asking Fits: " + err.Error())
	}
	if c.err != nil || c.Outstanding() >= c.cfg.Window || c.linkIsFull(size) {
		return false
	}
	at, ok := c.block.place(size)
	if !ok {
		return false
	}
	c.offered++
	r := c.runs.lastUnsent()
	if r == nil || r.atomic() || r.end != at || r.end-r.start+size > c.runBytes() || r.count == protocol.SessionWindow {
		r = c.runs.push(run{first: c.offered, start: at})
	}
	appendTo(c.block.bytes[at:at:at+size], payload)
	r.end = at + size
	r.count++
	r.inFlight = c.block.used()
	return true
}

// Flush sends the commands offered since the last Flush, in as few datagrams
// as possible. If the session is not open yet, or was not used for a while, it only sends an Open.
func (c *Client) Flush(now protocol.Time, out *protocol.Output) {
	if c.open && c.runs.unsent > 0 && c.mayReopen() && now.Sub(c.ackedAt) >= reopenAfter {
		c.reopen()
	}
	switch {
	case c.err != nil:
	case !c.open:
		if c.tries == 0 {
			c.sendOpen(now, out)
		}
	default:
		if c.lost { // before the new runs, which the leader would have to keep
			c.repeat(now, out)
		}
		for c.runs.unsent > 0 {
			c.send(now, c.runs.at(c.runs.len-c.runs.unsent), out)
			c.runs.unsent--
		}
		if c.timer.Congested() && c.runs.len > 0 && now.Sub(c.probe.At) >= c.timer.Wait(0) { // or the end of the congestion would go unnoticed
			c.sendProbe(now, out)
		}
		if c.dueAt == 0 { // otherwise the deadline of an older run remains
			c.arm(now)
		}
	}
}

func (c *Client) send(now protocol.Time, r *run, out *protocol.Output) {
	if r.tries == 0 {
		r.firstAt = now
	}
	r.sentAt = now
	r.tries++
	r.msg.Run = protocol.Run{Session: c.session, First: r.first - c.earlier, Count: r.count, Block: c.block.bytes[r.start:r.end], Batch: r.batch}
	if r.atomic() {
		r.msg.Run.Batch.First -= c.earlier
	}
	out.Send(protocol.GroupProposers, &r.msg)
}

// NewLeader reports that a new leader is known, or that messages to the leader were lost. Unanswered commands
// are retransmitted soon, without the back-off that accumulated while there was no answer.
func (c *Client) NewLeader(now protocol.Time) {
	c.tries = 0
	c.lost = c.cfg.Reliable && c.runs.inFlight() > 0
	if c.Ready() {
		c.arm(now)
	}
}

// Step handles a message. It ignores messages that are not for this client.
func (c *Client) Step(now protocol.Time, _ protocol.Sender, m protocol.Message, out *protocol.Output) {
	switch m := m.(type) {
	case *protocol.Opened:
		c.onOpened(now, m, out)
	case *protocol.Acks:
		for _, a := range m.Acks {
			if a.Session == c.session {
				c.onAck(now, c.earlier+a.Through)
			}
		}
	case *protocol.Heartbeat: // from a new leader, or one that lacks space or has it again
		if !m.Full {
			c.NewLeader(now)
		}
	case *protocol.Ping:
		c.onEcho(now, m)
	case *protocol.Expired:
		c.onExpired(m.Session)
	}
}

// onAck handles an acknowledgement of all commands up to through.
func (c *Client) onAck(now protocol.Time, through protocol.Seq) {
	if through <= c.acked || through > c.sent() || c.err != nil {
		return
	}
	c.acked, c.ackedAt = through, now
	c.tries = 0
	once, sentAt := true, protocol.Time(0)
	for c.runs.len > c.runs.unsent && c.runs.at(0).last() <= through {
		r := c.runs.at(0)
		once, sentAt = once && r.tries == 1, r.firstAt
		c.delivered(r.end - r.start)
		if once {
			c.path.Sample(r.end-r.start, r.inFlight, now.Sub(r.sentAt))
		}
		c.block.free(r.end)
		c.runs.pop()
	}
	if sentAt != 0 {
		c.timer.Answered(now.Sub(sentAt), !once)
	}
	if c.runs.len == 0 {
		c.block.reset()
	}
	c.arm(now)
}

// sent returns the last command that was sent.
func (c *Client) sent() protocol.Seq {
	if c.runs.unsent == 0 {
		return c.offered
	}
	return c.runs.at(c.runs.len-c.runs.unsent).first - 1
}

// Tick performs the actions that are due at now.
func (c *Client) Tick(now protocol.Time, out *protocol.Output) {
	switch {
	case c.err != nil:
	case !c.open:
		if c.tries == 0 || now >= c.dueAt {
			c.sendOpen(now, out)
		}
	case c.dueAt != 0 && now >= c.dueAt:
		c.repeat(now, out)
	}
}

// Deadline returns when Tick must be called next, or false if it need not be.
func (c *Client) Deadline() (protocol.Time, bool) {
	if c.err == nil && !c.open && c.tries == 0 {
		return 0, true
	}
	return c.dueAt, c.dueAt != 0
}

// Shrink releases the buffer of the commands if none is outstanding.
func (c *Client) Shrink() {
	if c.runs.len == 0 {
		c.block = newArena(c.block.size)
		c.runs = runs{} // their messages refer to the buffer
	}
}

// Acked returns the last command up to which all commands are known to
// have been applied. Commands are numbered from 1 in the order of Offer.
func (c *Client) Acked() protocol.Seq { return c.acked }

// Outstanding returns the number of commands that were offered but not acknowledged.
func (c *Client) Outstanding() int { return int(c.offered - c.acked) }

// Ready reports whether the session is open.
func (c *Client) Ready() bool { return c.open && c.err == nil }

// Repeated returns the number of Submits that were retransmitted.
func (c *Client) Repeated() uint64 { return c.repeated }

// Err returns the error that stopped the client (ErrExpired), or nil.
func (c *Client) Err() error { return c.err }

// jitter adds up to an eighth to d, so that clients do not retransmit simultaneously.
func (c *Client) jitter(d time.Duration) time.Duration {
	return d + time.Duration(c.rng.Int64N(int64(d/8)+1))
}

// RTO returns the current retransmission timeout.
func (c *Client) RTO() time.Duration { return c.timer.Wait(0) }
