//go:build !nolinux

package httpx

import (
	"crypto/tls"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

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
			ln := NewLimit(minConnections, time.Second).Listener(wrap(inner))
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

func TestAResponseCanLiftTheLimitOfUnsentBytesUntilItEnds(t *testing.T) {
	ln, err := net.Listen("tcp4", "127.0.0.1:0")
	ensure.NoError(t, err)
	limits := make(chan int, 2)
	server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		raw, _ := r.Context().Value(connKey{}).(*net.TCPConn).SyscallConn()
		report := func(fd uintptr) {
			bytes, _ := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
			limits <- bytes
		}
		restore := AllowUnsent(r)
		_ = raw.Control(report)
		restore()
		_ = raw.Control(report)
	})}
	limit := NewLimit(minConnections, time.Second)
	limit.Apply(server)
	go server.Serve(limit.Listener(ln))
	defer server.Close()
	response, err := http.Get("http://" + ln.Addr().String())
	ensure.NoError(t, err)
	response.Body.Close()
	if during, after := <-limits, <-limits; during != 0 || after != maxUnsent {
		t.Errorf("the limit is %d during the response and %d after it, want 0 and %d", during, after, maxUnsent)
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
