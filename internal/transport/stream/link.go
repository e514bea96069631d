package stream

import (
	"cmp"
	"net"
	"syscall"
	"time"

	"paxos/internal/sys/system"
)

// link is a connection for sending.
type link struct {
	conn     net.Conn
	patience time.Duration   // timeout of a blocking write
	raw      syscall.RawConn // for non-blocking writes; nil unless plain TCP
	step     func(fd uintptr) bool

	rest    []byte // data for tryWrite
	written int
	failure error

	frames net.Buffers // being written; used by the writing goroutine
	joined []byte

	cause error // why the connection was closed; guarded by the peer's mutex
}

func newLink(conn net.Conn, patience time.Duration) (*link, error) {
	l := &link{conn: conn, patience: patience}
	if tcp, ok := conn.(*net.TCPConn); ok {
		var err error
		if l.raw, err = tcp.SyscallConn(); err != nil {
			return nil, err
		}
		l.step = l.writeOnce
	}
	return l, nil
}

// tryWrite writes as much of b as the kernel accepts without blocking. It must
// not be called during a write.
func (l *link) tryWrite(b []byte) (int, error) {
	l.rest, l.written, l.failure = b, 0, nil
	err := l.raw.Write(l.step)
	l.rest = nil
	return l.written, cmp.Or(err, l.failure)
}

func (l *link) writeOnce(fd uintptr) bool {
	for {
		n, err := system.Write(int(fd), l.rest)
		switch err {
		case nil:
			l.written = n
		case syscall.EINTR:
			continue
		case syscall.EAGAIN:
		default:
			l.failure = err
		}
		return true // true: do not wait for the rest
	}
}

// write writes the frames. It blocks if the peer is slow.
func (l *link) write(frames net.Buffers) error {
	if err := l.conn.SetWriteDeadline(time.Now().Add(l.patience)); err != nil {
		return err
	}
	if l.raw != nil {
		_, err := frames.WriteTo(l.conn) // one writev for up to 1,024 frames
		return err
	}
	// A layer such as TLS would create a record for each frame.
	l.joined = l.joined[:0]
	for _, f := range frames {
		l.joined = append(l.joined, f...)
	}
	_, err := l.conn.Write(l.joined)
	return err
}
