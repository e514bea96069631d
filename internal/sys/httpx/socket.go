package httpx

import (
	"crypto/tls"
	"net"
	"net/http"

	"paxos/internal/sys/system"
)

// maxUnsent is how many bytes may wait in a socket for a client that reads slowly. The kernel
// would take several MiB, which count towards the memory of a container.
const maxUnsent = 256 << 10

type connKey struct{}

// AllowUnsent lets a response fill the socket's whole buffer, until restore is called. It is for responses
// whose number is limited, and that are produced in bursts: the buffer keeps a long link busy between them.
func AllowUnsent(r *http.Request) (restore func()) {
	conn, _ := r.Context().Value(connKey{}).(net.Conn) // nil without Limit.Apply
	limitUnsent(conn, 0)
	return func() { limitUnsent(conn, maxUnsent) }
}

// limitUnsent makes writes to conn wait while that many bytes are unsent; 0 is the system's default. Bytes in flight
// do not count, so the window can still grow for a distant client, which a smaller send buffer would prevent.
// A peer that hijacks the connection keeps the limit, but is not affected: a member sends
// only on connections that it has dialled.
//
// The connection also works without the limit, so errors are ignored.
func limitUnsent(conn net.Conn, bytes int) {
	tcp, _ := UnderlyingTCP(conn)
	if tcp == nil {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = system.LimitUnsent(fd, bytes) })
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
