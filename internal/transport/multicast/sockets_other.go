//go:build unix && !linux

package multicast

import "net"

// grantedFactor is the ratio of the buffer size that the kernel grants and reports to the requested size.
const grantedFactor = 1

// onlyJoined does nothing: on this system a socket always receives only the groups that it has joined.
func onlyJoined(int) error { return nil }

// interfaceIndex returns the index of the interface with a name.
func interfaceIndex(_ *net.UDPConn, name string) (int, error) {
	ifi, err := net.InterfaceByName(name)
	if err != nil {
		return 0, err
	}
	return ifi.Index, nil
}
