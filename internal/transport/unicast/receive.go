//go:build unix

package unicast

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"paxos/internal/transport"
	"paxos/internal/transport/multicast"
	"paxos/protocol"
)

// readDatagrams is the maximum number of datagrams that Receive reads at a time.
const readDatagrams = 32

// Receive implements transport.Transport.
func (t *Transport) Receive(into []transport.Datagram) ([]transport.Datagram, error) {
	t.receiving.Lock()
	defer t.receiving.Unlock()
	n, err := t.readBatch()
	if t.closed.Load() {
		return into, transport.ErrClosed
	}
	if err != nil {
		return into, fmt.Errorf("unicast: waiting for datagrams: %w", err)
	}
	t.woken.Store(false) // returning handles every Wake up to here
	before := len(into)
	for i := range t.read[:n] {
		into = t.appendDatagram(into, &t.read[i])
	}
	t.counters.ReceivedAll(into[before:])
	return into, nil
}

// readBatch reads the datagrams that are available. If there are none, it waits
// until one arrives, Wake is called or wakeAt is reached.
//
// Wake stores woken and then moves the deadline into the past. readBatch sets the
// deadline and then loads woken, so it sees at least one of them.
func (t *Transport) readBatch() (int, error) {
	if err := t.udp.SetReadDeadline(time.Time{}); err != nil {
		return 0, err // after Close
	}
	if n, err := t.conn.ReadBatch(t.read, unix.MSG_DONTWAIT); err == nil {
		return n, nil
	}
	if err := t.udp.SetReadDeadline(t.wakeAt); err != nil || t.woken.Load() {
		return 0, err
	}
	n, err := t.conn.ReadBatch(t.read, 0)
	if !t.wakeAt.IsZero() && time.Now().After(t.wakeAt) {
		t.wakeAt = time.Time{} // the alarm has fired
	}
	if err == nil {
		return n, nil
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.counters.ReceiveError() // for example an ICMP error for a datagram that was sent
	}
	return 0, nil
}

// appendDatagram appends a copy of a received datagram, unless it is too large or empty.
func (t *Transport) appendDatagram(into []transport.Datagram, m *ipv4.Message) []transport.Datagram {
	if m.N == 0 { // a follower checks whether this port is open
		return into
	}
	if m.N > headerBytes+multicast.MaxDatagram {
		t.counters.Oversized(1)
		return into
	}
	d := transport.Datagram{Data: bytes.Clone(m.Buffers[0][:m.N])}
	if from, ok := m.Addr.(*net.UDPAddr); ok {
		d.From = from.AddrPort()
	}
	// The receiver counts datagrams without a valid header, which other programs sent, as foreign.
	if d.Data[0] < protocol.Groups {
		d.Group, d.Data = protocol.Group(d.Data[0]), d.Data[headerBytes:]
	}
	return append(into, d)
}

// WakeAt implements transport.Transport.
func (t *Transport) WakeAt(at time.Time) { t.wakeAt = at }

// Wake implements transport.Transport.
func (t *Transport) Wake() {
	t.woken.Store(true)
	_ = t.udp.SetReadDeadline(time.Unix(1, 0)) // fails only after Close
}
