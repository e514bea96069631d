package multicast

import (
	"cmp"
	"fmt"
	"net/netip"

	"paxos/protocol"
)

// DefaultBuffer is the recommended size for the buffers in Options: 4 MiB.
const DefaultBuffer = 4 << 20

// MaxDatagram is the maximum payload size for all members, in bytes. Larger datagrams are dropped
// on arrival, which bounds the memory of the read buffers. One sender reaches three receivers on
// lo with 10 MB/s in datagrams of 100 bytes, 510 in 7,680, 900 in 15,872 and 1,000 to 1,400 in
// 32,256 and in MaxDatagram bytes (BenchmarkThreeReceivers, two cores). MaxDatagram is not
// smaller because each datagram also costs a wake-up, a vote and a sync.
const MaxDatagram = 64<<10 - headroom

// minDatagram is the payload size that every IPv4 network supports: 576 bytes minus the headers.
const minDatagram = 576 - headerBytes

// Options configures a transport.
type Options struct {
	// Groups holds the addresses of all groups: distinct IPv4 multicast addresses.
	Groups [protocol.Groups]netip.AddrPort
	// Join lists the groups to receive from. It may be empty for a process that only sends.
	Join []protocol.Group
	// Interface is a name like "lo" or "eth0". "lo" is the loopback interface on all systems. If empty, it is the interface of the route to the
	// first group, otherwise the first one that supports multicast, otherwise lo.
	Interface string
	// TTL is the number of networks that a datagram may cross, from 1 to 255. 0 means 1.
	TTL int
	// ReceiveBuffer and SendBuffer are the requested sizes of the socket buffers in bytes, as for
	// SO_RCVBUF and SO_SNDBUF. The system may grant less; see sysctl net.core.rmem_max and
	// wmem_max. 0 keeps the system's default.
	ReceiveBuffer, SendBuffer int
	// DatagramBytes sets MaxDatagram(), from 548 to 65,024 payload bytes. 0 derives it from the
	// interface's MTU and the granted receive buffer. Datagrams larger than the MTU minus 28 are
	// fragmented, and the loss of any fragment loses the datagram.
	DatagramBytes int
}

// check sets defaults and returns an error for the first invalid option.
func (o *Options) check() error {
	if err := checkGroups(o.Groups); err != nil {
		return err
	}
	if err := checkJoin(o.Join); err != nil {
		return err
	}
	o.TTL = cmp.Or(o.TTL, 1)
	if o.TTL < 1 || o.TTL > 255 {
		return fmt.Errorf("multicast: TTL %d: must be 1 to 255", o.TTL)
	}
	if o.ReceiveBuffer < 0 || o.SendBuffer < 0 {
		return fmt.Errorf("multicast: buffers of %d and %d bytes: must not be negative", o.ReceiveBuffer, o.SendBuffer)
	}
	if n := o.DatagramBytes; n != 0 && (n < minDatagram || n > MaxDatagram) {
		return fmt.Errorf("multicast: datagrams of %d bytes: must be %d to %d, or 0 to choose", n, minDatagram, MaxDatagram)
	}
	return nil
}

func checkGroups(groups [protocol.Groups]netip.AddrPort) error {
	seen := make(map[netip.AddrPort]protocol.Group)
	for i, addr := range groups {
		g := protocol.Group(i)
		if !addr.Addr().Is4() || !addr.Addr().IsMulticast() {
			return fmt.Errorf("multicast: group %s: %s is not an IPv4 multicast address (224.0.0.0 to 239.255.255.255)", g, addr.Addr())
		}
		if addr.Port() == 0 {
			return fmt.Errorf("multicast: group %s: port 0: must be 1 to 65535", g)
		}
		if other, dup := seen[addr]; dup {
			return fmt.Errorf("multicast: groups %s and %s are both %s: give one of them another address or port", other, g, addr)
		}
		seen[addr] = g
	}
	return nil
}

func checkJoin(join []protocol.Group) error {
	var seen [protocol.Groups]bool
	for _, g := range join {
		if int(g) >= protocol.Groups {
			return fmt.Errorf("multicast: cannot join %s: no such group", g)
		}
		if seen[g] {
			return fmt.Errorf("multicast: group %s is listed twice", g)
		}
		seen[g] = true
	}
	return nil
}
