package httpx

import (
	"context"
	"net"
	"net/http"
	"time"

	"paxos/internal/sys/system"
)

// A client may repeat a request elsewhere if its connection was refused, but not if the
// connection was closed under the request. So a server that stops avoids the latter.

const (
	// stopStep is the time between two checks during a stop. It covers a handshake in a local network.
	stopStep = 5 * time.Millisecond
	// maxQueueWait limits the wait for a listener's queue to be accepted.
	maxQueueWait = time.Second
	// reuseTime is how long after a response a busy client's next request is expected.
	reuseTime = 50 * time.Millisecond
)

// Graceful is a listener whose Close first refuses new connections, and lets Accept
// take those that are established. The kernel would reset them. That works only on Linux.
type Graceful struct{ net.Listener }

// Close implements net.Listener.
func (l Graceful) Close() error {
	if socket, ok := l.Listener.(*net.TCPListener); ok {
		if raw, err := socket.SyscallConn(); err == nil {
			_ = raw.Control(emptyQueue) // Close reports that the listener is closed already
		}
	}
	return l.Listener.Close()
}

func emptyQueue(listener uintptr) {
	if system.RefuseConnections(listener) != nil {
		return
	}
	for range maxQueueWait / stopStep {
		time.Sleep(stopStep)
		if system.QueuedConnections(listener) == 0 {
			return
		}
	}
}

// AwaitQuiet waits until no connection has a request, or is about to get one. Its error is that of ctx.
func (l *Limit) AwaitQuiet(ctx context.Context) error {
	for !l.quiet() {
		if system.Sleep(ctx, stopStep) != nil {
			return ctx.Err()
		}
	}
	return nil
}

func (l *Limit) quiet() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, u := range l.open {
		age := time.Since(u.since)
		if u.state == http.StateActive || u.state == http.StateNew && age < l.grace || age < reuseTime {
			return false
		}
	}
	return true
}
