//go:build !nolinux

package httpx

import (
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"paxos/internal/lab/testutil/ensure"
)

func TestAClosingListenerRefusesNewConnectionsAndKeepsItsQueue(t *testing.T) {
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	ensure.NoError(t, err)
	queued, err := net.Dial("tcp", ln.Addr().String())
	ensure.NoError(t, err)
	defer queued.Close()
	go Graceful{ln}.Close()
	for tries := 0; err == nil && tries < 1000; tries++ {
		time.Sleep(2 * stopStep)
		var late net.Conn
		if late, err = net.Dial("tcp", ln.Addr().String()); err == nil {
			late.Close()
		}
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		t.Fatalf("a new connection: %v, want a refusal", err)
	}
	accepted, err := ln.Accept()
	ensure.NoError(t, err)
	accepted.Close()
}
