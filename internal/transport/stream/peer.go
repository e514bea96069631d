package stream

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/protocol"
)

const (
	// writeBytes is the approximate size of one write from a queue.
	writeBytes = 256 << 10
	// frameCost is the memory of a queued frame in addition to its data, in bytes.
	frameCost = 64
)

// peer is another server, with the connection and the queue for sending to it.
type peer struct {
	t          *Transport
	id         protocol.NodeID
	address    string
	log        hclog.Logger
	stop       context.CancelFunc
	dialNow    chan struct{} // holds a value to skip the back-off
	queueReady chan struct{} // holds a value when the queue is not empty
	moved      chan struct{} // holds a value when offer has changed, until it is dialled

	byName, back route // only run accesses them

	mu            sync.Mutex
	link          *link    // nil while not connected
	queue         [][]byte // frames; the first one may be partly written
	queued        int      // cost of the queued frames in bytes, including those being written
	writing       bool     // the queue's goroutine is writing or about to
	lostDatagrams uint64
	links         uint64 // number of connections so far
	lastError     string
	wrongToken    bool // one side has refused the other's token since the last attempt to connect

	lastHeader http.Header    // of its last connection to this server; guarded by Transport.mu
	offer      netip.AddrPort // in lastHeader, if valid; guarded by Transport.mu
}

// send writes the frames of the batch directly if the queue is empty and the kernel accepts them.
// Otherwise it queues them, or drops them if the queue is full. It never blocks. It reports
// whether it woke the goroutine that writes the queue.
func (p *peer) send(b *batch) (woke bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.link == nil {
		p.lose(len(b.ends), errNotConnected)
		return false
	}
	written := 0
	if !p.writing && p.link.raw != nil {
		var err error
		if written, err = p.link.tryWrite(b.frames); err != nil {
			p.closeLink(p.link, err)
			p.lose(len(b.ends), err)
			return false
		}
	}
	if written == len(b.frames) {
		p.t.counters.Sent(len(b.ends), written-frameHeader*len(b.ends))
		return false
	}
	return p.enqueue(b, written)
}

// enqueue queues the unwritten frames that fit into the queue. It reports whether it woke the
// goroutine that writes the queue.
func (p *peer) enqueue(b *batch, written int) (woke bool) {
	i, offset := b.from(written)
	for i < len(b.ends) && p.push(b.copy(i)[offset:], offset > 0) {
		i, offset = i+1, 0
	}
	p.t.counters.Sent(i, b.start(i)-frameHeader*i)
	if i < len(b.ends) {
		p.lose(len(b.ends)-i, errQueueFull)
	}
	if p.writing || len(p.queue) == 0 {
		return false
	}
	p.writing = true
	notify(p.queueReady)
	return true
}

// push queues a frame if there is space. The rest of a partly written frame is always queued,
// because the stream would be invalid without it.
func (p *peer) push(frame []byte, begun bool) bool {
	cost := len(frame) + frameCost
	if !begun && p.queued+cost > p.t.options.QueueBytes {
		return false
	}
	p.queue = append(p.queue, frame)
	p.queued += cost
	return true
}

// lose counts datagrams lost on this server.
func (p *peer) lose(datagrams int, why error) {
	p.lostDatagrams += uint64(datagrams)
	p.t.counters.SendFailed(datagrams, fmt.Errorf("peer %s: %w", p.id, why))
}

// closeLink closes a connection. Its listen then returns an error.
func (p *peer) closeLink(l *link, why error) {
	if l.cause == nil {
		l.cause = why
	}
	abort(l.conn)
}

// attach sets the connection to send on.
func (p *peer) attach(l *link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.link, p.lastError = l, ""
	p.wrongToken = false
	p.links++
}

// noteWrongToken records that a request in the peer's name was refused for its token.
func (p *peer) noteWrongToken() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wrongToken = true
}

// detach closes the connection and drops the queue. It returns the first error of the connection.
func (p *peer) detach(l *link, why error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeLink(l, why)
	if n := len(p.queue); n > 0 {
		p.lose(n, l.cause)
	}
	p.link, p.queue, p.queued, p.writing = nil, nil, 0, false
	p.lastError = l.cause.Error()
	return l.cause
}

// flush writes the queue until it is empty.
func (p *peer) flush(l *link) error {
	for {
		frames, err := p.take(l)
		if len(frames) == 0 || err != nil {
			return err
		}
		if err := l.write(frames); err != nil {
			return fmt.Errorf("writing: %w", err)
		}
		p.done(len(frames))
	}
}

// take returns the front of the queue without removing it.
func (p *peer) take(l *link) (net.Buffers, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		p.writing, p.queue = false, nil
		return nil, l.conn.SetWriteDeadline(time.Time{}) // a deadline would affect tryWrite
	}
	l.frames = l.frames[:0]
	for size := 0; size < writeBytes && len(l.frames) < len(p.queue); {
		f := p.queue[len(l.frames)]
		l.frames = append(l.frames, f)
		size += len(f)
	}
	return l.frames, nil
}

// done removes written frames from the queue.
func (p *peer) done(frames int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, f := range p.queue[:frames] {
		p.queued -= len(f) + frameCost
		p.queue[i] = nil
	}
	p.queue = p.queue[frames:]
}

func (p *peer) status() PeerStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	return PeerStatus{
		ID: p.id, Address: p.address, Connected: p.link != nil, QueuedBytes: p.queued,
		Shed: p.lostDatagrams, Reconnects: max(p.links, 1) - 1, LastError: p.lastError, WrongToken: p.wrongToken,
	}
}

// notify puts a value into a channel with capacity one, unless it is full.
func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
