package multicast

import (
	"cmp"
	"net"

	"golang.org/x/sys/unix"
)

// grantedFactor is the ratio of the buffer size that the kernel grants and reports to the requested size.
const grantedFactor = 2

// onlyJoined makes a socket receive only the groups that it has joined itself.
func onlyJoined(fd int) error {
	return unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_MULTICAST_ALL, 0)
}

// interfaceIndex returns the index of the interface with a name, in the network namespace of a socket.
func interfaceIndex(conn *net.UDPConn, name string) (int, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return 0, err
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var missing error
	err = raw.Control(func(fd uintptr) { missing = unix.IoctlIfreq(int(fd), unix.SIOCGIFINDEX, request) })
	return int(request.Uint32()), cmp.Or(err, missing)
}
