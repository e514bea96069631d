package stream

import (
	"cmp"
	"net"
	"sync"

	"paxos/internal/transport"
)

// relay is the source for a connection whose data is not in a descriptor, such as one
// with TLS. A goroutine reads it, and keeps the datagrams for Receive.
type relay struct {
	conn net.Conn

	mu      sync.Mutex
	resume  sync.Cond // signalled when run may continue, or must end
	arrived []transport.Datagram
	bytes   int   // size of arrived, with frameCost
	err     error // why the connection has ended
}

func newRelay(conn net.Conn) *relay {
	r := &relay{conn: conn}
	r.resume.L = &r.mu
	return r
}

// run reads until the connection ends. It calls ready whenever read has something to return.
func (r *relay) run(ready func()) {
	var frames splitter
	var datagrams []transport.Datagram
	for r.awaitRoom() {
		n, failure := r.conn.Read(frames.room())
		var malformed error
		datagrams, malformed = frames.split(datagrams[:0], n)
		err := cmp.Or(malformed, failure)
		if len(datagrams) > 0 || err != nil {
			r.put(datagrams, err)
			clear(datagrams) // do not keep the data alive
			ready()
		}
	}
}

// awaitRoom waits while Receive is behind, which slows the sender (rule 8). It reports whether the connection is open.
func (r *relay) awaitRoom() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.err == nil && r.bytes >= maxReads*readBytes {
		r.resume.Wait()
	}
	return r.err == nil
}

// put adds datagrams, and the error after them, if there is one.
func (r *relay) put(datagrams []transport.Datagram, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.arrived = append(r.arrived, datagrams...)
	for _, d := range datagrams {
		r.bytes += len(d.Data) + frameCost
	}
	r.err = cmp.Or(r.err, err)
}

func (r *relay) read(into []transport.Datagram) ([]transport.Datagram, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	into = append(into, r.arrived...)
	clear(r.arrived)
	r.arrived = r.arrived[:0]
	r.bytes = 0
	r.resume.Signal()
	return into, r.err
}

func (r *relay) shutDown() {
	r.put(nil, net.ErrClosed)
	r.resume.Signal()
	abort(r.conn)
}

func (r *relay) release() {}
