package testbed

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// windowBytes is how much one end of a connection can write before the other one reads.
const windowBytes = 1 << 20

// conn is one end of a connection. It implements net.Conn.
//
// It waits only in a sync.Cond. The clock of testing/synctest stands still while a goroutine waits for a mutex.
type conn struct {
	network *Network
	link    link
	address address
	peer    *conn
	changed *sync.Cond // something has happened that a Read or Write of this end may wait for

	inbox   []segment // sent to this end
	unread  int       // bytes in inbox
	writing bool      // a Write is running; others wait, so that their data is not mixed
	ended   error     // why this end no longer works

	readBy, writeBy time.Time // deadlines; zero: none
}

// segment is data in flight.
type segment struct {
	data    []byte
	arrives time.Time
}

// newConn returns an end without its peer. The caller holds mu.
func (n *Network) newConn(over link, at address) *conn {
	c := &conn{network: n, link: over, address: at, changed: sync.NewCond(&n.mu)}
	n.conns[c] = true
	return c
}

func (c *conn) Read(p []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	for {
		if err := c.check(c.readBy); err != nil {
			return 0, c.peer.address.failed("read", err)
		}
		switch {
		case c.network.isCut(c.link):
			c.wait(c.readBy)
		case c.hasArrived() || len(p) == 0:
			return c.take(p), nil
		case len(c.inbox) > 0:
			c.wait(c.readBy, c.inbox[0].arrives)
		case c.peer.ended != nil:
			return 0, io.EOF
		default:
			c.wait(c.readBy)
		}
	}
}

func (c *conn) hasArrived() bool { return len(c.inbox) > 0 && !c.inbox[0].arrives.After(time.Now()) }

// take moves data that has arrived to p.
func (c *conn) take(p []byte) (n int) {
	for n < len(p) && c.hasArrived() {
		first := &c.inbox[0]
		copied := copy(p[n:], first.data)
		n += copied
		if first.data = first.data[copied:]; len(first.data) == 0 {
			first.data = nil // tests measure the memory of nodes
			c.inbox = c.inbox[1:]
		}
	}
	c.unread -= n
	if c.peer.writing {
		c.peer.changed.Broadcast()
	}
	return n
}

func (c *conn) Write(p []byte) (written int, err error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	for c.writing { // that call has the same deadline
		c.wait()
	}
	c.writing = true
	defer func() {
		c.writing = false
		c.changed.Broadcast()
	}()
	for {
		err := c.check(c.writeBy)
		if err == nil && c.peer.ended != nil && !c.network.isCut(c.link) {
			err = syscall.EPIPE
		}
		if err != nil {
			return written, c.peer.address.failed("write", err)
		}
		if written += c.peer.put(p[written:]); written == len(p) {
			return written, nil
		}
		c.wait(c.writeBy)
	}
}

// put sends as much of p to this end as its window allows.
func (c *conn) put(p []byte) int {
	n := min(len(p), windowBytes-c.unread)
	if n > 0 {
		c.inbox = append(c.inbox, segment{data: bytes.Clone(p[:n]), arrives: time.Now().Add(c.network.delay)})
		c.unread += n
		c.changed.Broadcast()
	}
	return n
}

// check returns an error if this end has ended, or a deadline has passed.
func (c *conn) check(deadline time.Time) error {
	if c.ended == nil && !deadline.IsZero() && !deadline.After(time.Now()) {
		return os.ErrDeadlineExceeded
	}
	return c.ended
}

// wait waits for a change, or until the first of the times that are not zero.
func (c *conn) wait(until ...time.Time) {
	if until = slices.DeleteFunc(until, time.Time.IsZero); len(until) > 0 {
		timer := time.AfterFunc(time.Until(slices.MinFunc(until, time.Time.Compare)), func() {
			c.network.mu.Lock() // so that Wait has begun
			defer c.network.mu.Unlock()
			c.changed.Broadcast()
		})
		defer timer.Stop()
	}
	c.changed.Wait()
}

// end makes all calls of this end fail. The peer still gets the data in flight. The caller holds the network's mutex.
func (c *conn) end(reason error) {
	c.ended = reason
	c.inbox = nil
	delete(c.network.conns, c)
	c.changed.Broadcast()
	c.peer.changed.Broadcast()
}

func (c *conn) Close() error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.end(net.ErrClosed)
	return nil
}

func (c *conn) LocalAddr() net.Addr  { return c.address.typed() }
func (c *conn) RemoteAddr() net.Addr { return c.peer.address.typed() }

func (c *conn) SetDeadline(t time.Time) error      { return c.setDeadlines(t, &c.readBy, &c.writeBy) }
func (c *conn) SetReadDeadline(t time.Time) error  { return c.setDeadlines(t, &c.readBy) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadlines(t, &c.writeBy) }

func (c *conn) setDeadlines(t time.Time, deadlines ...*time.Time) error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	for _, deadline := range deadlines {
		*deadline = t
	}
	c.changed.Broadcast()
	return nil
}

// Reset closes one end of a connection of a Network. The other end gets ECONNRESET, and loses what it has not read.
func Reset(end net.Conn) {
	c := end.(*conn)
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.end(net.ErrClosed)
	if c.peer.ended == nil {
		c.peer.end(syscall.ECONNRESET)
	}
}
