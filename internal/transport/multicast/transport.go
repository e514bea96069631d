//go:build unix

package multicast

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"paxos/internal/sys/system"
	"paxos/internal/transport"
	"paxos/protocol"
)

// Transport is one process's membership in the groups. It implements transport.Transport.
type Transport struct {
	ifi           *net.Interface
	receiveBuffer int // granted bytes
	datagram      int // maximum payload size for Send, in bytes
	counters      transport.Counters

	udp     *net.UDPConn // sends to all groups
	addrs   [protocol.Groups]net.Addr
	sending sync.Mutex // guards sender
	sender  Sender

	receiving sync.Mutex // guards the fields used by receive.go
	groups    []protocol.Group
	polled    []unix.PollFd // the waker, then the sockets of groups
	read      *batch

	closed  atomic.Bool
	done    chan struct{} // closed by Close
	waker   system.Waker  // ends poll
	closing sync.Mutex    // held to use sockets outside Receive, and to close them
	sockets []int         // of groups, in the same order; nil after Close

	echoes     [protocol.Groups]atomic.Uint64 // number of datagrams sent to each group
	overflowed [protocol.Groups]uint64        // last known value; guarded by closing
}

var _ transport.Transport = (*Transport)(nil)

// Open joins the groups and returns a transport. Its errors name the option to change.
func Open(o Options) (*Transport, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	ifi, err := findInterface(o.Interface, o.Groups[0])
	if err != nil {
		return nil, err
	}
	t := &Transport{ifi: ifi, groups: append([]protocol.Group(nil), o.Join...), done: make(chan struct{})}
	if err := t.open(o); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	if !t.Loopback() {
		go t.followInterface(time.NewTicker(followEvery))
	}
	return t, nil
}

func (t *Transport) open(o Options) (err error) {
	var local net.UDPAddr // all addresses, because those of the interface may change
	if t.Loopback() {
		local.IP = net.IPv4(127, 0, 0, 1) // other hosts must find no open port
	}
	if t.udp, err = net.ListenUDP("udp4", &local); err != nil {
		return fmt.Errorf("multicast: opening the send socket: %w", err)
	}
	t.sender = Sender{Conn: ipv4.NewPacketConn(t.udp), Counters: &t.counters, Lost: t.cancelEcho, WaitOnce: true}
	if err := setupSend(t.udp, t.sender.Conn, t.ifi, o.TTL, o.SendBuffer); err != nil {
		return err
	}
	for g, addr := range o.Groups {
		t.addrs[g] = net.UDPAddrFromAddrPort(addr)
	}
	if err := t.openReceive(o); err != nil {
		return err
	}
	t.receiveBuffer, err = t.grantedReceiveBuffer(o)
	t.datagram = cmp.Or(o.DatagramBytes, datagramBytes(t.ifi.MTU, t.receiveBuffer))
	return err
}

// grantedReceiveBuffer returns the receive buffer size granted by the kernel.
// Without a joined group it creates a socket to find out, assuming that other
// members have buffers of the same size.
func (t *Transport) grantedReceiveBuffer(o Options) (int, error) {
	fd := -1
	if len(t.sockets) > 0 {
		fd = t.sockets[0]
	} else {
		var err error
		if fd, err = receiveSocket(t.ifi, o.Groups[0], o.ReceiveBuffer); err != nil {
			return 0, err
		}
		defer unix.Close(fd)
	}
	granted, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF)
	if err != nil {
		return 0, fmt.Errorf("multicast: reading the granted receive buffer: %w", err)
	}
	return granted, nil
}

// Send implements transport.Transport. It panics if a group does not exist.
func (t *Transport) Send(out []transport.Datagram) {
	t.sending.Lock()
	defer t.sending.Unlock()
	for _, d := range out {
		t.echoes[d.Group].Add(1) // before it is sent, so that its echo never counts as an overflow
		t.sender.Add(t.addrs[d.Group], d.Data)
	}
	t.sender.Flush()
}

// Interface returns the name of the interface in use.
func (t *Transport) Interface() string { return t.ifi.Name }

// Loopback reports whether the interface is a loopback interface.
func (t *Transport) Loopback() bool { return t.ifi.Flags&net.FlagLoopback != 0 }

// ReceiveBuffer returns the size of each group's receive buffer, in bytes, as granted by the
// kernel. See Charge for the space that a datagram takes.
func (t *Transport) ReceiveBuffer() int { return t.receiveBuffer }

// MaxDatagram implements transport.Transport. By default it is the interface's MTU minus headers,
// but small enough for the receive buffer to hold 24 datagrams.
func (t *Transport) MaxDatagram() int { return t.datagram }

// Window implements transport.Transport. Datagrams of other sizes fit as well if the sum of their
// Charge is at most ReceiveBuffer()/2.
func (t *Transport) Window() int { return windowBytes(t.datagram, t.receiveBuffer) }

// Stats implements transport.Transport.
func (t *Transport) Stats() transport.Stats {
	s := t.counters.Snapshot()
	t.closing.Lock()
	defer t.closing.Unlock()
	s.Overflowed += t.overflows()
	return s
}

// Close implements transport.Transport.
func (t *Transport) Close() error {
	if t.closed.Swap(true) {
		return nil
	}
	close(t.done)
	var errs []error
	if t.udp != nil {
		errs = append(errs, t.udp.Close())
	}
	t.Wake()
	// Wait for Receive to return before closing descriptors, because their numbers may be reused.
	t.receiving.Lock()
	defer t.receiving.Unlock()
	t.closing.Lock()
	defer t.closing.Unlock()
	t.counters.Overflowed(int(t.overflows()))
	for _, fd := range t.sockets {
		errs = append(errs, unix.Close(fd))
	}
	t.sockets, t.polled = nil, nil
	return errors.Join(append(errs, t.waker.Close())...)
}
