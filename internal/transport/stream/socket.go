package stream

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"syscall"

	"paxos/internal/sys/system"
	"paxos/internal/transport"
)

// socket is the source for a plain TCP connection, which Receive polls and reads itself.
type socket struct {
	splitter
	fd int
}

// newSocket duplicates the descriptor of a connection. The caller must close tcp soon, because it is
// registered with Go's network poller, which would wake a thread for each datagram.
func newSocket(tcp *net.TCPConn, buffer int) (*socket, error) {
	if buffer > 0 {
		_ = tcp.SetReadBuffer(buffer) // the kernel may grant less
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil, err
	}
	s := new(socket)
	var failure error
	err = raw.Control(func(fd uintptr) {
		s.fd, failure = system.Duplicate(fd)
	})
	if err = cmp.Or(err, failure); err != nil {
		return nil, fmt.Errorf("getting the connection's file descriptor: %w", err)
	}
	return s, nil
}

func (s *socket) read(into []transport.Datagram) ([]transport.Datagram, error) {
	for range maxReads {
		room := s.room()
		n, err := system.Read(s.fd, room)
		switch {
		case err == syscall.EAGAIN || err == syscall.EINTR:
			return into, nil
		case err != nil:
			return into, err
		case n == 0:
			return into, io.EOF
		}
		if into, err = s.split(into, n); err != nil || n < len(room) {
			return into, err
		}
	}
	return into, nil
}

// shutDown does not close the descriptor, because a concurrent read could
// access another file with the same number.
func (s *socket) shutDown() {
	_ = system.Shutdown(s.fd) // fails if the peer has closed the connection
}

func (s *socket) release() { system.Close(s.fd) }
