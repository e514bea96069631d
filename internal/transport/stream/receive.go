package stream

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"paxos/internal/sys/system"
	"paxos/internal/transport"
	"paxos/protocol"
)

// Receive implements transport.Transport. It reads a limited amount from each connection,
// so that a busy peer does not starve the others. It may block its thread; see
// "Receiving" in the package documentation.
func (t *Transport) Receive(into []transport.Datagram) ([]transport.Datagram, error) {
	t.receiving.Lock()
	defer t.receiving.Unlock()
	before := len(into)
	t.disconnected = t.disconnected[:0]
	for !t.closed.Load() {
		if t.failure != nil {
			return into, t.failure
		}
		t.refresh()
		woken, err := t.wait()
		if err != nil {
			return into, fmt.Errorf("stream: waiting for datagrams: %w", err)
		}
		into = t.drain(into)
		if t.closed.Load() {
			break
		}
		if woken || len(into) > before || len(t.disconnected) > 0 {
			t.waker.Handled()
			t.counters.ReceivedAll(into[before:])
			return into, nil
		}
	}
	return into, transport.ErrClosed
}

// Disconnected implements transport.Connected.
func (t *Transport) Disconnected() []protocol.NodeID { return t.disconnected }

// wait waits until a connection may have data. It reports whether the reason is the alarm or a Wake.
func (t *Transport) wait() (woken bool, err error) {
	if len(t.sockets) == 0 {
		return t.waker.Park(), nil
	}
	return t.waker.Wait(t.polled)
}

// drain reads each connection that may be readable or broken.
func (t *Transport) drain(into []transport.Datagram) []transport.Datagram {
	for i, in := range t.sockets {
		if t.polled[i+1].Revents != 0 {
			into = t.read(in, into)
		}
	}
	// A relay announces its data only once, and may have been added during the wait.
	t.refresh()
	for _, in := range t.relays {
		into = t.read(in, into)
	}
	return into
}

func (t *Transport) read(in *incoming, into []transport.Datagram) []transport.Datagram {
	into, err := in.read(into)
	if err != nil {
		t.lost(in, err)
	}
	return into
}

// lost drops a connection that closed or sent an invalid frame (rule 11). The
// caller holds receiving.
func (t *Transport) lost(in *incoming, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if in.shut {
		return
	}
	defer t.drop(in) // count first, so that the counters are up to date when the peer notices
	switch {
	case errors.Is(err, errTooLarge):
		t.counters.Oversized(1)
	case errors.Is(err, errFrame):
		t.counters.ReceiveError()
	default:
		t.disconnected = append(t.disconnected, in.from)
		t.options.Log.Debug("a peer's connection to this server ended", "peer", in.from, "error", err)
		return
	}
	t.warnings.Warn(t.options.Log, "closed a peer's connection after a malformed frame", "peer", in.from, "error", err)
}

// addIncoming adds conn as the connection for receiving from a peer, and replaces an earlier one.
func (t *Transport) addIncoming(from protocol.NodeID, conn net.Conn, header http.Header) (*incoming, error) {
	// This side sends only keep-alive probes, and does not know the round trip. The
	// number of probes limits the wait; times.ack would end idle connections on slow links.
	setTCPOptions(conn, 0)
	source, err := newSource(conn, t.options.ReceiveBuffer)
	if err != nil {
		return nil, err
	}
	in := &incoming{source: source, from: from}
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peer(from) // nil after Close
	if p == nil {
		in.shutDown()
		in.release()
		return nil, errNotMember
	}
	if old := t.accepted[from]; old != nil {
		t.drop(old)
	}
	t.accepted[from], p.lastHeader = in, header
	t.connectionsChanged()
	if r, ok := source.(*relay); ok {
		t.goroutines.Go(func() { r.run(t.waker.Interrupt) })
	}
	if !isDialledBack(header) {
		t.reachedByName = time.Now()
	}
	if t.options.DialBack != nil {
		p.noteOffer(offered(header, p.address, conn.RemoteAddr().String()))
	}
	notify(p.dialNow) // the peer is reachable: connect to it now
	return in, nil
}

// drop shuts down a connection and schedules it to be closed. The caller holds mu.
func (t *Transport) drop(in *incoming) {
	if in.shut {
		return
	}
	in.shut = true
	in.shutDown()
	if t.accepted[in.from] == in {
		delete(t.accepted, in.from)
	}
	t.dropped = append(t.dropped, in)
	t.connectionsChanged()
}

// connectionsChanged makes Receive update its list of connections. While Receive is not running,
// connectionsChanged updates it, so that dropped connections are closed. The caller holds mu.
func (t *Transport) connectionsChanged() {
	t.changed.Store(true)
	t.waker.Interrupt()
	if t.receiving.TryLock() {
		t.rebuild()
		t.receiving.Unlock()
	}
}

// refresh updates the list of connections if it changed. The caller holds receiving.
func (t *Transport) refresh() {
	if !t.changed.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rebuild()
}

// rebuild closes dropped connections and updates the list of descriptors to poll. The
// caller holds receiving and mu.
func (t *Transport) rebuild() {
	t.changed.Store(false)
	for _, in := range t.dropped {
		in.release()
	}
	t.dropped = nil
	t.sockets = nil
	t.relays = nil
	t.polled = append(t.polled[:0], t.waker.Poll())
	for _, in := range t.accepted {
		if s, ok := in.source.(*socket); ok {
			t.sockets = append(t.sockets, in)
			t.polled = append(t.polled, system.PollFd{Fd: int32(s.fd), Events: system.Readable})
		} else {
			t.relays = append(t.relays, in)
		}
	}
}

// Wake implements transport.Transport. It makes a system call only while Receive waits.
func (t *Transport) Wake() { t.waker.Wake() }

// WakeAt implements transport.Transport. It sets the timeout of poll, so no
// other thread has to wake up.
func (t *Transport) WakeAt(at time.Time) { t.waker.WakeAt(at) }
