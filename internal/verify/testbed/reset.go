package testbed

import (
	"net"
	"syscall"
)

// Reset closes one end of a connection of a Network. The other end gets ECONNRESET, and loses what it has not read.
func Reset(end net.Conn) {
	c := end.(*conn)
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.end(net.ErrClosed)
	if c.peer.ended == nil {
		c.peer.end(syscall.ECONNRESET)
	}
}
