//go:build unix

package unicast

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"paxos/internal/sys/system"
	"paxos/internal/transport/multicast"
)

// Linux keeps datagrams for a host that does not answer ARP for seconds, and counts them against the
// socket's send buffer. A few hosts that are off fill it, and nothing can be sent to the others.
// So after the buffer has stayed full, each host gets a socket with a buffer of its own: a lane.
// Lanes are not the rule, because each costs a file descriptor, and a system call for each batch.

const (
	// lanesFor is how long lanes are used. If the cause lasts, one more batch is lost after that.
	lanesFor = 30 * time.Second
	// maxLanes is the maximum number of lanes (rule 8). Further hosts share the main socket.
	maxLanes = 128
	// discardPort is the port of the discard service, which sends nothing.
	discardPort = 9
)

// senderTo returns the sender for datagrams to a host. The caller holds sending.
func (t *Transport) senderTo(to *net.UDPAddr) *multicast.Sender {
	if t.lanes == nil {
		return &t.sender
	}
	host := to.AddrPort().Addr().Unmap()
	lane, tried := t.lanes[host]
	if !tried && len(t.lanes) < maxLanes {
		lane, _ = t.openLane(host) // the main socket remains; it reports errors that last
		t.lanes[host] = lane
	}
	if lane == nil {
		return &t.sender
	}
	return lane
}

// flush sends the batches of all senders, and begins or ends the use of lanes. The caller holds sending.
func (t *Transport) flush(now time.Time) {
	for _, lane := range t.lanes {
		if lane != nil {
			lane.Flush()
		}
	}
	t.sender.Flush()
	switch {
	case t.lanes != nil && now.After(t.lanesUntil):
		t.closeLanes()
	case t.lanes == nil && t.sender.Full && system.Linux:
		t.lanes, t.lanesUntil = make(map[netip.Addr]*multicast.Sender), now.Add(lanesFor)
	}
	t.sender.Full = false
}

// openLane opens a socket that only sends. It has the address of the main socket,
// because peers, NATs and firewalls know this process by that address.
func (t *Transport) openLane(host netip.Addr) (*multicast.Sender, error) {
	main, err := t.udp.SyscallConn()
	if err != nil {
		return nil, err
	}
	// The port is shared only for this moment, so that no other process can take it.
	if err := reuseAddress(main, 1); err != nil {
		return nil, err
	}
	defer reuseAddress(main, 0) // fails only after Close
	d := net.Dialer{
		LocalAddr: t.udp.LocalAddr(),
		Control:   func(_, _ string, raw syscall.RawConn) error { return reuseAddress(raw, 1) },
	}
	// A connected socket receives only from its peer's port, so the main socket keeps receiving
	// everything. Connecting sends nothing, and Linux lets the socket send to other ports.
	conn, err := d.DialContext(context.Background(), "udp4", netip.AddrPortFrom(host, discardPort).String())
	if err != nil {
		return nil, err
	}
	socket := conn.(*net.UDPConn)
	grow(t.sendBuffer, socket.SetWriteBuffer)
	return &multicast.Sender{Conn: ipv4.NewPacketConn(socket), Counters: &t.counters, NoWait: true}, nil
}

// reuseAddress sets SO_REUSEADDR to 0 or 1.
func reuseAddress(raw syscall.RawConn, value int) error {
	var optionErr error
	err := raw.Control(func(fd uintptr) { optionErr = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, value) })
	return errors.Join(err, optionErr)
}

// closeLanes closes the lanes. The kernel still sends what they hold. The caller holds sending.
func (t *Transport) closeLanes() {
	for _, lane := range t.lanes {
		if lane != nil {
			lane.Conn.Close()
		}
	}
	t.lanes = nil
}
