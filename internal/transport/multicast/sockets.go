//go:build unix

package multicast

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"paxos/internal/sys/system"
)

// receiveSocket returns a non-blocking socket that receives only datagrams
// sent to group on the interface:
//
//   - SO_REUSEADDR allows any number of processes to bind the address, and each receives a copy;
//   - because it is bound to the group's address, it does not receive datagrams
//     sent to the host's own addresses;
//   - with onlyJoined it does not receive datagrams of groups or interfaces that only
//     other sockets on this host have joined.
func receiveSocket(ifi *net.Interface, group netip.AddrPort, bufferBytes int) (int, error) {
	fds, err := system.Private(func() ([]int, error) {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, unix.IPPROTO_UDP)
		return []int{fd}, err
	})
	if err != nil {
		return -1, fmt.Errorf("multicast: opening a socket for %s: %w", group, err)
	}
	fd := fds[0]
	if err := setupReceive(fd, ifi, group, bufferBytes); err != nil {
		return -1, errors.Join(err, unix.Close(fd))
	}
	return fd, nil
}

func setupReceive(fd int, ifi *net.Interface, group netip.AddrPort, bufferBytes int) error {
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return fmt.Errorf("multicast: sharing %s: %w", group, err)
	}
	if err := onlyJoined(fd); err != nil {
		return fmt.Errorf("multicast: restricting the socket of %s to its group: %w", group, err)
	}
	if err := growBuffer(fd, unix.SO_RCVBUF, bufferBytes); err != nil {
		return fmt.Errorf("multicast: receive buffer of %s: %w", group, err)
	}
	if err := unix.Bind(fd, &unix.SockaddrInet4{Port: int(group.Port()), Addr: group.Addr().As4()}); err != nil {
		return bindError(group, err)
	}
	if err := joinGroup(fd, ifi, group.Addr()); err != nil {
		return fmt.Errorf("multicast: joining %s on interface %s: %w", group.Addr(), ifi.Name, err)
	}
	return nil
}

func bindError(group netip.AddrPort, err error) error {
	switch {
	case errors.Is(err, unix.EADDRINUSE):
		return fmt.Errorf("multicast: binding %s: %w: another program uses the port exclusively; stop it (ss -ulpn shows it) or choose another port", group, err)
	case errors.Is(err, unix.EACCES):
		return fmt.Errorf("multicast: binding %s: %w: ports below 1024 need privileges; choose a higher one", group, err)
	}
	return fmt.Errorf("multicast: binding %s: %w", group, err)
}

// setupSend makes a socket send to groups on the interface.
func setupSend(udp *net.UDPConn, conn *ipv4.PacketConn, ifi *net.Interface, ttl, bufferBytes int) error {
	if err := conn.SetMulticastInterface(ifi); err != nil {
		return fmt.Errorf("multicast: sending through interface %s: %w", ifi.Name, err)
	}
	if err := conn.SetMulticastTTL(ttl); err != nil {
		return fmt.Errorf("multicast: setting the TTL to %d: %w", ttl, err)
	}
	if err := conn.SetMulticastLoopback(true); err != nil {
		return fmt.Errorf("multicast: looping datagrams back to this host: %w", err)
	}
	raw, err := udp.SyscallConn()
	var growErr error
	if err == nil {
		err = raw.Control(func(fd uintptr) { growErr = growBuffer(int(fd), unix.SO_SNDBUF, bufferBytes) })
	}
	if err := cmp.Or(err, growErr); err != nil {
		return fmt.Errorf("multicast: send buffer: %w", err)
	}
	return nil
}

// growBuffer requests a socket buffer of bufferBytes. Linux silently limits the size; other systems
// refuse more than their limit, so growBuffer tries half of it. A buffer that is already as large is not changed.
func growBuffer(fd, option, bufferBytes int) error {
	if bufferBytes == 0 {
		return nil
	}
	granted, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, option)
	if err != nil {
		return fmt.Errorf("reading its size: %w", err)
	}
	if granted >= grantedFactor*bufferBytes {
		return nil
	}
	for size := bufferBytes; size > granted/grantedFactor; size /= 2 {
		if err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, option, size); !errors.Is(err, unix.ENOBUFS) {
			break
		}
	}
	if err != nil && !errors.Is(err, unix.ENOBUFS) {
		return fmt.Errorf("setting its size to %d bytes: %w", bufferBytes, err)
	}
	return nil
}
