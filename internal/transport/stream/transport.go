package stream

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/sys/logger"
	"paxos/internal/sys/system"
	"paxos/internal/transport"
	"paxos/protocol"
)

// Reasons for losing a datagram at the sender or closing a connection.
var (
	errTooLarge       = errors.New("stream: frame too large")
	errFrame          = errors.New("stream: malformed frame")
	errEmpty          = errors.New("stream: empty datagram")
	errGroup          = errors.New("stream: no such group")
	errNoPeer         = errors.New("stream: no such peer")
	errNotConnected   = errors.New("stream: the peer is not connected")
	errQueueFull      = errors.New("stream: the peer's queue is full")
	errRemoved        = errors.New("stream: the peer was removed")
	errUnexpectedData = errors.New("stream: the peer sent data on a connection that only this server sends on")
	errPeerClosed     = errors.New("stream: the peer closed the connection")
	errEarlyData      = errors.New("stream: the peer sent data before the upgrade was answered")
	errInvalidSelf    = errors.New("stream: Self must be a server with an id")
	errNotMember      = errors.New("stream: not a cluster member")
)

// window is the result of Window, in bytes. It is well below 6 MiB, the default
// limit for receive buffers in Linux.
const window = 1 << 20

// Transport holds the connections of a list server with its peers. It
// implements transport.Transport.
type Transport struct {
	options  Options
	times    times // set before the first peer starts
	counters transport.Counters
	warnings logger.Limiter
	logOwner logger.Owner
	failure  error // error of New; Receive returns it

	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
	closed     atomic.Bool
	outgoing   atomic.Pointer[[]*peer] // sorted by ID; replaced, never modified

	sending sync.Mutex // guards the fields used by send.go
	batch   batch

	receiving    sync.Mutex // guards the fields used by receive.go
	polled       []system.PollFd
	sockets      []*incoming       // connections in polled, which starts with the waker
	relays       []*incoming       // all other connections
	disconnected []protocol.NodeID // peers whose connections closed during the last Receive

	waker   system.Waker
	changed atomic.Bool // accepted or dropped changed since the last refresh

	mu       sync.Mutex // lock order: receiving, mu, then the mutex of a peer
	accepted map[protocol.NodeID]*incoming
	dropped  []*incoming // shut down, to be closed while holding receiving

	reachedByName time.Time // when the last connection was accepted that was not dialled back; guarded by mu
}

var _ transport.Connected = (*Transport)(nil)

// New returns a transport without peers. SetPeers adds them, and an HTTP server must pass their
// connections to Handler. Receive returns any error of New.
func New(o Options) *Transport {
	o.setDefaults()
	t := &Transport{options: o, times: defaultTimes, accepted: make(map[protocol.NodeID]*incoming)}
	t.options.Log, t.logOwner = logger.Queued(o.Log)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.outgoing.Store(new([]*peer))
	t.failure = t.waker.Open()
	if o.Self.Role != protocol.RoleServer || !o.Self.ID.Valid() {
		t.failure = errors.Join(t.failure, errInvalidSelf)
	}
	t.changed.Store(true)
	return t
}

// MaxDatagram implements transport.Transport.
func (t *Transport) MaxDatagram() int { return protocol.MaxDatagram }

// Window implements transport.Transport. TCP flow control protects the receivers; this amount
// fits into all queues between two servers.
func (t *Transport) Window() int { return window }

// Stats implements transport.Transport. A datagram counts once per peer. It counts as sent
// when the kernel or a queue has accepted it; if it is lost with the queue of a closed
// connection, it also counts as a failure.
func (t *Transport) Stats() transport.Stats { return t.counters.Snapshot() }

// Close implements transport.Transport. It waits for all goroutines.
func (t *Transport) Close() error {
	if t.closed.Swap(true) {
		return nil
	}
	t.cancel()
	t.SetPeers(nil)
	t.Wake()
	// Wait for Receive to return before closing descriptors, because their numbers may be reused.
	t.receiving.Lock()
	t.refresh()
	err := t.waker.Close()
	t.receiving.Unlock()
	t.goroutines.Wait()
	t.logOwner.Close()
	return err
}
