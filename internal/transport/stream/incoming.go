package stream

import (
	"bytes"
	"net"

	"paxos/internal/sys/httpx"
	"paxos/internal/transport"
	"paxos/protocol"
)

const (
	// readBytes is the size of the read buffer of a connection. It must be at least maxFrame.
	readBytes = 256 << 10
	// maxReads limits the reads of a connection in one Receive. Together they read about as
	// many bytes as a leader has in flight, so that one sync can cover all of them.
	maxReads = 4
	// sharedBytes is the maximum size of an allocation shared by small datagrams. It limits the
	// memory that a single retained datagram keeps allocated.
	sharedBytes = 4 << 10
)

// incoming is a connection for receiving.
type incoming struct {
	source
	from protocol.NodeID
	shut bool // guarded by Transport.mu
}

// source is how Receive gets the datagrams of a connection: a *socket or a *relay.
type source interface {
	// read appends the datagrams that have arrived, from about maxReads*readBytes bytes at most. It does
	// not block. An error ends the connection; datagrams before it are returned. Only Receive calls it.
	read(into []transport.Datagram) ([]transport.Datagram, error)
	// shutDown ends the connection. It requires Transport.mu.
	shutDown()
	// release frees what is left after shutDown. It must not be called concurrently with read.
	release()
}

// newSource returns the source for a connection. buffer is Options.ReceiveBuffer.
func newSource(conn net.Conn, buffer int) (source, error) {
	if tcp, plain := httpx.UnderlyingTCP(conn); plain {
		return newSocket(tcp, buffer)
	}
	return newRelay(conn), nil
}

// splitter splits the data of a connection into frames.
type splitter struct {
	buffer []byte // data read but not returned yet; nil before the first read
}

// room returns the space for the next read.
func (s *splitter) room() []byte {
	if s.buffer == nil {
		s.buffer = make([]byte, 0, readBytes)
	}
	return s.buffer[len(s.buffer):cap(s.buffer)]
}

// split adds the n bytes that were read into room. It removes complete frames from the buffer and
// appends their datagrams. The data is copied; small frames share an allocation.
func (s *splitter) split(into []transport.Datagram, n int) ([]transport.Datagram, error) {
	s.buffer = s.buffer[:len(s.buffer)+n]
	rest := s.buffer
	var frames []byte
	for {
		size, group, err := firstFrame(rest)
		if size == 0 || err != nil {
			s.buffer = s.buffer[:copy(s.buffer, rest)]
			return into, err
		}
		if len(frames) == 0 {
			frames = bytes.Clone(rest[:shared(rest)])
		}
		// The capacity is limited so that appending to one datagram does not overwrite the next.
		into = append(into, transport.Datagram{Group: group, Data: frames[frameHeader:size:size]})
		frames, rest = frames[size:], rest[size:]
	}
}

// shared returns the total size of the first frame and the complete frames after it that
// fit into sharedBytes together.
func shared(b []byte) (total int) {
	for {
		size, _, err := firstFrame(b[total:])
		if size == 0 || err != nil || total > 0 && total+size > sharedBytes {
			return total
		}
		total += size
	}
}
