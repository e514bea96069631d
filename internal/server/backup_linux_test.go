//go:build !nolinux

package server

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

// socketSpy is the listener and the engine of a server. At each read
// of a chunk, it records the limit of unsent bytes of the last connection.
type socketSpy struct {
	net.Listener
	*fakeEngine
	last  atomic.Pointer[net.TCPConn]
	limit atomic.Int64
}

func (s *socketSpy) Accept() (net.Conn, error) {
	conn, err := s.Listener.Accept()
	if err == nil {
		s.last.Store(conn.(*net.TCPConn))
	}
	return conn, err
}

func (s *socketSpy) Chunk(n uint64) ([]byte, error) {
	raw, err := s.last.Load().SyscallConn()
	if err != nil {
		return nil, err
	}
	_ = raw.Control(func(fd uintptr) {
		bytes, _ := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
		s.limit.Store(int64(bytes))
	})
	return s.fakeEngine.Chunk(n)
}

func TestOnlyABackupMayFillTheWholeBufferOfItsSocket(t *testing.T) {
	ln, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err)
	spy := &socketSpy{Listener: ln, fakeEngine: newFakeEngine()}
	fill(t, spy.fakeEngine, 3000)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- New(Options{Engine: spy}).Serve(ctx, spy) }()
	defer func() {
		stop()
		must(t, <-ended)
	}()

	limitDuring := func(path string) int64 {
		spy.limit.Store(-1)
		answer, err := http.Get("http://" + ln.Addr().String() + path)
		must(t, err)
		defer answer.Body.Close()
		_, err = io.Copy(io.Discard, answer.Body)
		must(t, err)
		return spy.limit.Load()
	}
	if limit := limitDuring(pathBackup); limit != 0 {
		t.Errorf("a backup has a limit of %d unsent bytes, want 0, the system's default", limit)
	}
	conn := spy.last.Load()
	if limit := limitDuring("/v1/list"); limit != 256<<10 {
		t.Errorf("the next response on its connection has a limit of %d unsent bytes, want 256 KiB", limit)
	}
	if spy.last.Load() != conn {
		t.Error("the client has not reused the connection of the backup")
	}
}
