package connections

import (
	"crypto/tls"
	"net"

	"paxos/internal/sys/system"
)

// maxUnsent is how many bytes may wait in a socket for a client that reads slowly. The kernel
// would take several MiB, which count towards the memory of a container.
const maxUnsent = 256 << 10

// limitUnsent makes writes to conn wait while maxUnsent bytes are unsent. Bytes in flight do not
// count, so the window can still grow for a distant client, which a smaller send buffer would prevent.
// A peer that hijacks the connection keeps the limit, but is not affected: a member sends
// only on connections that it has dialled.
//
// The connection also works without the limit, so errors are ignored.
func limitUnsent(conn net.Conn) {
	tcp, _ := UnderlyingTCP(conn)
	if tcp == nil {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = system.LimitUnsent(fd, maxUnsent) })
	}
}

// UnderlyingTCP returns the TCP connection under conn, or nil if unknown. plain reports whether it
// carries the data of conn, without TLS. Other wrappers with a method NetConn must leave the data
// unchanged.
func UnderlyingTCP(conn net.Conn) (tcp *net.TCPConn, plain bool) {
	switch c := conn.(type) {
	case *net.TCPConn:
		return c, true
	case interface{ NetConn() net.Conn }:
		_, encrypted := conn.(*tls.Conn)
		tcp, plain = UnderlyingTCP(c.NetConn())
		return tcp, plain && !encrypted
	}
	return nil, false
}
