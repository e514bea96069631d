package stream

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"syscall"

	"paxos/internal/sys/system"
	"paxos/protocol"
	"paxos/transport"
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

// incoming is a connection for receiving. Only Receive reads its descriptor. Shutting it down
// requires Transport.mu. Closing it also requires Transport.receiving, because a concurrent read
// could access another file with the same descriptor number.
type incoming struct {
	from   protocol.NodeID
	header http.Header // of the upgrade request
	fd     int
	buffer []byte // data read but not returned yet; nil before the first read
	shut   bool   // guarded by Transport.mu

	// If the connection is not plain TCP (TLS), a goroutine copies data from cipher to clear,
	// whose other end is fd. Otherwise both are nil.
	encrypted, plain net.Conn
}

// newIncoming duplicates the descriptor of a plain TCP connection. The caller must close conn
// soon, because it is registered with Go's network poller, which would wake a thread for each
// datagram although Receive reads them itself.
func newIncoming(from protocol.NodeID, conn net.Conn, buffer int) (*incoming, error) {
	tcp, plain := underlyingTCP(conn)
	if !plain {
		return newDecrypted(from, conn)
	}
	if buffer > 0 {
		_ = tcp.SetReadBuffer(buffer) // the kernel may grant less
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil, err
	}
	in := &incoming{from: from}
	var failure error
	err = raw.Control(func(fd uintptr) {
		in.fd, failure = system.Duplicate(fd)
	})
	if err = cmp.Or(err, failure); err != nil {
		return nil, fmt.Errorf("getting the connection's file descriptor: %w", err)
	}
	return in, nil
}

// newDecrypted connects conn to a descriptor through a socket pair.
func newDecrypted(from protocol.NodeID, conn net.Conn) (*incoming, error) {
	fd, other, err := system.SocketPair()
	if err != nil {
		return nil, fmt.Errorf("creating a socket pair: %w", err)
	}
	file := os.NewFile(uintptr(other), "deciphered")
	defer file.Close() // FileConn duplicates it
	clear, err := net.FileConn(file)
	if err != nil {
		system.Close(fd)
		return nil, fmt.Errorf("using a socket pair: %w", err)
	}
	return &incoming{from: from, fd: fd, encrypted: conn, plain: clear}, nil
}

// decrypt copies the received data to the descriptor until one of the connections closes.
func (in *incoming) decrypt() {
	_, _ = io.Copy(in.plain, in.encrypted) // any result closes the connection
	in.plain.Close()
	abort(in.encrypted)
}

// shutDown ends the connection but does not close the descriptor, so that its
// number is not reused.
func (in *incoming) shutDown() {
	in.shut = true
	_ = system.Shutdown(in.fd) // fails if the peer has closed the connection
	if in.encrypted != nil {
		in.plain.Close()
		abort(in.encrypted)
	}
}

// read reads what has arrived, in at most maxReads calls, and appends the datagrams that are
// complete. An error closes the connection; datagrams before it are returned.
func (in *incoming) read(into []transport.Datagram) ([]transport.Datagram, error) {
	if in.buffer == nil {
		in.buffer = make([]byte, 0, readBytes)
	}
	for range maxReads {
		have := len(in.buffer)
		n, err := system.Read(in.fd, in.buffer[have:cap(in.buffer)])
		switch {
		case err == syscall.EAGAIN || err == syscall.EINTR:
			return into, nil
		case err != nil:
			return into, err
		case n == 0:
			return into, io.EOF
		}
		in.buffer = in.buffer[:have+n]
		full := len(in.buffer) == cap(in.buffer)
		if into, err = in.split(into); err != nil || !full {
			return into, err
		}
	}
	return into, nil
}

// split removes complete frames from the buffer and appends their datagrams. The data is copied;
// small frames share an allocation.
func (in *incoming) split(into []transport.Datagram) ([]transport.Datagram, error) {
	rest := in.buffer
	var frames []byte
	for {
		size, group, err := firstFrame(rest)
		if size == 0 || err != nil {
			in.buffer = in.buffer[:copy(in.buffer, rest)]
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
