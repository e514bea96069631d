//go:build unix

package multicast

import (
	"net"
	"net/netip"
	"os"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"paxos/internal/sys/system"
)

// joinGroup makes a socket join a group on an interface.
func joinGroup(fd int, ifi *net.Interface, group netip.Addr) error {
	return withConn(fd, func(conn *ipv4.PacketConn) error { return conn.JoinGroup(ifi, &net.UDPAddr{IP: group.AsSlice()}) })
}

// withConn lets change set the memberships of a socket. Systems differ in the option that selects
// the interface: macOS ignores the index in IP_ADD_MEMBERSHIP. Package ipv4 knows them, but needs
// a net.PacketConn. That gets a duplicate of fd; the membership belongs to the socket, and remains.
func withConn(fd int, change func(*ipv4.PacketConn) error) error {
	fds, err := system.Private(func() ([]int, error) {
		duplicate, err := unix.Dup(fd)
		return []int{duplicate}, err
	})
	if err != nil {
		return err
	}
	file := os.NewFile(uintptr(fds[0]), "multicast socket")
	defer file.Close()
	conn, err := net.FilePacketConn(file)
	if err != nil {
		return err
	}
	defer conn.Close()
	return change(ipv4.NewPacketConn(conn))
}
