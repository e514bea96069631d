package system

import (
	"time"

	"golang.org/x/sys/unix"
)

// SetAckTimeout closes a TCP connection if sent data is not acknowledged for that time, in full seconds.
func SetAckTimeout(fd uintptr, timeout time.Duration) error {
	seconds := int((timeout + time.Second - 1) / time.Second)
	return unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_RXT_CONNDROPTIME, seconds)
}

// Unacknowledged returns how many bytes that were written to a TCP socket the peer has yet to acknowledge, or 0 if it is unknown.
func Unacknowledged(fd uintptr) int {
	n, err := unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_NWRITE)
	if err != nil {
		return 0
	}
	return n
}
