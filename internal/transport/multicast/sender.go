//go:build unix

package multicast

import (
	"errors"
	"net"
	"os"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"paxos/internal/transport"
)

const (
	// sendDatagrams is the maximum number of datagrams per system call.
	sendDatagrams = 64
	// sendTimeout is the limit of one wait for space in the send buffer. Datagrams
	// that do not fit by then are lost.
	sendTimeout = 5 * time.Millisecond
)

// Sender sends datagrams in batches. It is not safe for concurrent use.
type Sender struct {
	Conn     *ipv4.PacketConn
	Counters *transport.Counters
	Lost     func(to net.Addr) // if not nil, is called for each datagram that was not sent
	// WaitOnce limits a batch to one wait for the send buffer. Otherwise it waits as long as the buffer drains.
	WaitOnce bool
	// NoWait drops what does not fit the send buffer at once.
	NoWait bool
	// Full is set when datagrams are lost because the send buffer remains full. The caller resets it.
	Full bool

	batch  [sendDatagrams]ipv4.Message
	queued int // number of messages in batch
}

// Add adds a datagram to the batch, and sends the batch if it is full. The last of the
// datagram's parts is its payload. They must not change until Flush has returned.
func (s *Sender) Add(to net.Addr, parts ...[]byte) {
	m := &s.batch[s.queued]
	m.Addr, m.Buffers = to, append(m.Buffers[:0], parts...)
	if s.queued++; s.queued == len(s.batch) {
		s.Flush()
	}
}

// Flush sends the batch. If the kernel refuses a datagram, it is counted as lost and the rest is sent.
func (s *Sender) Flush() {
	waited := s.NoWait
	for rest := s.batch[:s.queued]; len(rest) > 0; {
		n, err := s.Conn.WriteBatch(rest, unix.MSG_DONTWAIT)
		if errors.Is(err, unix.EAGAIN) && !waited {
			waited = s.WaitOnce
			n, err = s.writeWaiting(rest)
		}
		switch {
		case n > 0:
			s.sent(rest[:n])
			rest = rest[n:]
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN), errors.Is(err, os.ErrDeadlineExceeded): // the send buffer remains full
			s.lost(rest, err)
			rest, s.Full = nil, true
		default:
			s.lost(rest[:1], err)
			rest = rest[1:]
		}
	}
	for i := range s.queued { // drop the references to the caller's data
		clear(s.batch[i].Buffers)
	}
	s.queued = 0
}

// writeWaiting waits up to sendTimeout for space in the send buffer.
func (s *Sender) writeWaiting(messages []ipv4.Message) (int, error) {
	_ = s.Conn.SetWriteDeadline(time.Now().Add(sendTimeout)) // fails only after Close, as does the write
	defer s.Conn.SetWriteDeadline(time.Time{})
	return s.Conn.WriteBatch(messages, 0)
}

func (s *Sender) sent(messages []ipv4.Message) {
	bytes := 0
	for i := range messages {
		parts := messages[i].Buffers
		bytes += len(parts[len(parts)-1])
	}
	s.Counters.Sent(len(messages), bytes)
}

func (s *Sender) lost(messages []ipv4.Message, err error) {
	for i := 0; i < len(messages) && s.Lost != nil; i++ {
		s.Lost(messages[i].Addr)
	}
	s.Counters.SendFailed(len(messages), err)
}
