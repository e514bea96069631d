//go:build linux || darwin || freebsd

package multicast

import (
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// joinGroup joins a group on an interface, which needs no address.
func joinGroup(fd int, ifi *net.Interface, group netip.Addr) error {
	return unix.SetsockoptIPMreqn(fd, unix.IPPROTO_IP, unix.IP_ADD_MEMBERSHIP, &unix.IPMreqn{Multiaddr: group.As4(), Ifindex: int32(ifi.Index)})
}
