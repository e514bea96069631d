//go:build unix && !linux && !darwin && !freebsd

package multicast

import (
	"errors"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// joinGroup joins a group on an interface. These systems take its address, not its index.
func joinGroup(fd int, ifi *net.Interface, group netip.Addr) error {
	addresses, err := ifi.Addrs()
	if err != nil {
		return err
	}
	for _, a := range addresses {
		if own, ok := a.(*net.IPNet); ok && own.IP.To4() != nil {
			return unix.SetsockoptIPMreq(fd, unix.IPPROTO_IP, unix.IP_ADD_MEMBERSHIP, &unix.IPMreq{Multiaddr: group.As4(), Interface: [4]byte(own.IP.To4())})
		}
	}
	return errors.New("it has no IPv4 address")
}
