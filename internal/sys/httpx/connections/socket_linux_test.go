//go:build !nolinux

package connections

import (
	"crypto/tls"
	"net"
	"syscall"
	"testing"
	"time"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/sys/system"
)

func TestAClientThatDoesNotReadHoldsLittleInTheSocket(t *testing.T) {
	for name, wrap := range map[string]func(net.Listener) net.Listener{
		"TCP": func(ln net.Listener) net.Listener { return ln },
		"TLS": func(ln net.Listener) net.Listener { return tls.NewListener(ln, new(tls.Config)) },
	} {
		t.Run(name, func(t *testing.T) {
			inner, err := net.Listen("tcp4", "127.0.0.1:0")
			ensure.NoError(t, err)
			ln := New(minConnections, time.Second).Listener(wrap(inner))
			defer ln.Close()
			client, err := net.Dial("tcp4", ln.Addr().String())
			ensure.NoError(t, err)
			defer client.Close()
			conn, err := ln.Accept()
			ensure.NoError(t, err)
			defer conn.Close()
			// The socket also holds what is in flight, and the kernel completes the packet that crosses the limit.
			if held := fillSocket(t, conn); held < maxUnsent/2 || held > 2*maxUnsent {
				t.Errorf("the socket holds %d bytes, want about %d", held, maxUnsent)
			}
		})
	}
}

// fillSocket writes to the socket under conn until it would block, and returns the bytes that it holds.
func fillSocket(t *testing.T, conn net.Conn) (held int) {
	tcp, _ := UnderlyingTCP(conn)
	raw, err := tcp.SyscallConn()
	ensure.NoError(t, err)
	ensure.NoError(t, raw.Control(func(fd uintptr) {
		for block := make([]byte, 64<<10); err == nil; {
			_, err = syscall.Write(int(fd), block)
			held = max(held, system.Unacknowledged(fd))
		}
	}))
	if err != syscall.EAGAIN {
		t.Fatal(err)
	}
	return held
}
