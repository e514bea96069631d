//go:build unix

package unicast

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"paxos/internal/transport"
	"paxos/internal/transport/multicast"
	"paxos/protocol"
)

// headerBytes is the size of the header of a datagram: its group.
const headerBytes = 1

// headers are the headers of datagrams, by group.
var headers = [protocol.Groups][]byte{
	{byte(protocol.GroupClients)}, {byte(protocol.GroupProposers)}, {byte(protocol.GroupAcceptors)}, {byte(protocol.GroupLearners)},
}

// Transport is one process's access to the network. It implements transport.Unicast.
type Transport struct {
	listed        bool // Peers has the address of this process
	ifi           net.Interface
	receiveBuffer int // granted bytes
	sendBuffer    int // requested bytes
	datagram      int // maximum payload size for Send, in bytes
	window        int
	counters      transport.Counters
	udp           *net.UDPConn
	conn          *ipv4.PacketConn
	closed        atomic.Bool

	sending    sync.Mutex // guards the next five fields
	routes     *routes
	to         []*net.UDPAddr
	sender     multicast.Sender
	lanes      map[netip.Addr]*multicast.Sender // by host; nil: not in use. A lane is nil if it could not be opened
	lanesUntil time.Time

	receiving sync.Mutex // guards the fields used by receive.go
	read      []ipv4.Message
	wakeAt    time.Time   // when Receive stops waiting; zero: never
	woken     atomic.Bool // Wake was called since Receive last returned
}

var _ transport.Unicast = (*Transport)(nil)

// Open returns a transport for the process o.Self.
func Open(o Options) (*Transport, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	// Every process sends to the proposers.
	local, err := sourceAddress(o.Peers[protocol.GroupProposers][0])
	if err != nil {
		return nil, err
	}
	own := entry(&o.Peers, o.Self)
	t := &Transport{listed: own.IsValid(), ifi: interfaceOf(local), sendBuffer: o.SendBuffer, routes: newRoutes(o.Self, o.Peers)}
	for range readDatagrams {
		buffer := make([]byte, headerBytes+multicast.MaxDatagram+1) // one more, to detect larger datagrams
		t.read = append(t.read, ipv4.Message{Buffers: [][]byte{buffer}})
	}
	if t.udp, err = listen(own, local); err != nil {
		return nil, err
	}
	t.conn = ipv4.NewPacketConn(t.udp)
	t.sender = multicast.Sender{Conn: t.conn, Counters: &t.counters}
	if err := t.setBuffers(o); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	t.datagram, t.window = multicast.Sizes(t.ifi.MTU, t.receiveBuffer)
	t.datagram -= headerBytes
	return t, nil
}

// sourceAddress returns the address of this host from which datagrams to peer are sent. It sends nothing.
func sourceAddress(peer netip.AddrPort) (netip.Addr, error) {
	conn, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(peer))
	if err != nil {
		return netip.Addr{}, fmt.Errorf("unicast: no route to proposer 1: %w: %w", multicast.ErrInterface, err)
	}
	defer conn.Close()
	local := conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
	if peer.Addr().IsLoopback() && !local.IsLoopback() {
		// While lo is down, the default route leads to its addresses. listen would open a port to other hosts.
		return netip.Addr{}, fmt.Errorf("unicast: no route to proposer 1 through loopback: %w: bring it up (ip link set lo up)", multicast.ErrInterface)
	}
	return local, nil
}

// interfaceOf returns the interface with an address of this host. If the address
// has just disappeared, it returns an interface with the usual MTU.
func interfaceOf(local netip.Addr) net.Interface {
	all, _ := net.Interfaces()
	for _, ifi := range all {
		if local.IsLoopback() && ifi.Flags&net.FlagLoopback != 0 {
			return ifi
		}
		addresses, _ := ifi.Addrs()
		for _, a := range addresses {
			if network, ok := a.(*net.IPNet); ok && network.IP.Equal(local.AsSlice()) {
				return ifi
			}
		}
	}
	return net.Interface{MTU: 1500}
}

// listen opens the socket of a process with the configured address own, or on a free port if own is
// not valid. Where the host does not have the address, as behind a NAT or in a container with
// forwarded ports, the socket uses the port on all addresses, unless the address is one of loopback.
func listen(own netip.AddrPort, local netip.Addr) (*net.UDPConn, error) {
	if !own.IsValid() {
		own = netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
		if local.IsLoopback() {
			own = netip.AddrPortFrom(local, 0)
		}
	}
	conn, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(own))
	if errors.Is(err, syscall.EADDRNOTAVAIL) && !own.Addr().IsLoopback() {
		conn, err = net.ListenUDP("udp4", &net.UDPAddr{Port: int(own.Port())})
	}
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("unicast: %w: another process uses the port: stop it (ss -ulpn shows it), or choose another port", err)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("unicast: %w: ports below 1024 need privileges; choose a higher one", err)
	case err != nil:
		return nil, fmt.Errorf("unicast: %w", err)
	}
	return conn, nil
}

// setBuffers requests the sizes of the socket buffers, and records what the kernel grants for receiving.
func (t *Transport) setBuffers(o Options) error {
	raw, err := t.udp.SyscallConn()
	if err != nil {
		return fmt.Errorf("unicast: socket buffers: %w", err)
	}
	grow(o.ReceiveBuffer, t.udp.SetReadBuffer)
	grow(o.SendBuffer, t.udp.SetWriteBuffer)
	var optionErr error
	err = raw.Control(func(fd uintptr) {
		t.receiveBuffer, optionErr = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF)
	})
	if err := errors.Join(err, optionErr); err != nil {
		return fmt.Errorf("unicast: reading the granted receive buffer: %w", err)
	}
	return nil
}

// grow requests a buffer of up to size bytes. Linux silently limits the size;
// other systems refuse more than their limit.
func grow(size int, set func(bytes int) error) {
	for ; size > 0 && set(size) != nil; size /= 2 {
	}
}

// Send implements transport.Transport. It panics if a group does not exist.
func (t *Transport) Send(out []transport.Datagram) {
	t.sending.Lock()
	defer t.sending.Unlock()
	now := time.Now()
	for _, d := range out {
		t.to = t.routes.appendTo(t.to[:0], d, now)
		for _, to := range t.to {
			t.senderTo(to).Add(to, headers[d.Group], d.Data)
		}
	}
	t.flush(now)
}

// Interface returns the name of the interface through which this process reaches the others.
func (t *Transport) Interface() string { return t.ifi.Name }

// Loopback reports whether that is a loopback interface.
func (t *Transport) Loopback() bool { return t.ifi.Flags&net.FlagLoopback != 0 }

// ReceiveBuffer returns the size of the receive buffer in bytes, as granted by the kernel.
func (t *Transport) ReceiveBuffer() int { return t.receiveBuffer }

// Listed implements transport.Unicast.
func (t *Transport) Listed() bool { return t.listed }

// Heard implements transport.Unicast.
func (t *Transport) Heard(from protocol.Peer, at netip.AddrPort) {
	if entry(&t.routes.listed, from) != nil || !at.IsValid() {
		return
	}
	t.sending.Lock()
	defer t.sending.Unlock()
	t.routes.learn(from, at, time.Now())
}

// MaxDatagram implements transport.Transport. It is the interface's MTU minus headers, but small
// enough for the receive buffer to hold 24 datagrams.
func (t *Transport) MaxDatagram() int { return t.datagram }

// Window implements transport.Transport.
func (t *Transport) Window() int { return t.window }

// Stats implements transport.Transport.
func (t *Transport) Stats() transport.Stats { return t.counters.Snapshot() }

// Close implements transport.Transport.
func (t *Transport) Close() error {
	if t.closed.Swap(true) {
		return nil
	}
	err := t.udp.Close() // first, so that no lane is opened afterwards
	t.sending.Lock()
	defer t.sending.Unlock()
	t.closeLanes()
	return err
}
