package stream

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/sys/httpx"
	"paxos/internal/sys/platform"
	"paxos/protocol"
)

const (
	// DefaultPath is the path for peers' connections on the HTTP port.
	DefaultPath = "/peer"
	// DefaultQueue is the default queue size per peer: 8 MiB.
	DefaultQueue = 8 << 20
)

const (
	// backoffMin and backoffMax limit the interval between the starts of two attempts.
	backoffMin = 50 * time.Millisecond
	backoffMax = time.Second
)

// times holds the timeouts, which tests shorten.
type times struct {
	connect time.Duration // to connect to a peer: dialling, TLS and upgrade
	write   time.Duration // for one write of up to writeBytes
	// ack is how long sent data may remain unacknowledged, or the peer's window closed. TCP
	// retransmits at increasing intervals, and a new connection is cheap.
	ack time.Duration
}

var defaultTimes = times{connect: 3 * time.Second, write: 5 * time.Second, ack: 2 * time.Second}

// slowConnect is the factor by which a slow link may extend times.connect.
const slowConnect = 4

// over returns the timeouts of a connection with the given round trip. A new connection needs several
// round trips to reach its rate. The answer to a keep-alive probe must arrive within ack, too.
func (t times) over(roundTrip time.Duration) times {
	t.write, t.ack = max(t.write, 8*roundTrip), max(t.ack, 8*roundTrip)
	return t
}

// Options configures a transport. Self and Cluster are required. All other fields may be zero.
type Options struct {
	Self    protocol.Peer // a RoleServer
	Cluster protocol.ClusterID
	Log     hclog.Logger

	// Dial connects to a peer's address, optionally with TLS; see DialTLS. It must return when
	// ctx is done. The default is plain TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// DialBack is set by package engine; see "Stale names". Other programs leave it nil.
	DialBack *httpx.DialBack
	// AddHeader, if not nil, adds to the header of each upgrade request, for Authorize and
	// Transport.LastHeader on the other side.
	AddHeader func(http.Header)
	// Authorize, if not nil, checks an upgrade request by its certificate or headers. Its
	// error refuses the request with status 403 and the error's text. It is called before the
	// rest of the request is evaluated.
	Authorize func(*http.Request) error
	// Path is the path that peers' HTTP servers pass to Handler. The default is DefaultPath.
	Path string

	// QueueBytes is the maximum size of the queue for one peer; each datagram counts its size
	// plus 64 bytes. Datagrams that do not fit are lost. 0 means DefaultQueue.
	QueueBytes int
	// ReceiveBuffer sets the kernel's receive buffer for each accepted connection, in bytes, as
	// for SO_RCVBUF. 0 lets the kernel adjust it, up to the limit in sysctl net.ipv4.tcp_rmem.
	ReceiveBuffer int
}

func (o *Options) setDefaults() {
	if o.Dial == nil {
		o.Dial = platform.DialTCP
	}
	if o.Path == "" {
		o.Path = DefaultPath
	}
	if o.QueueBytes <= 0 {
		o.QueueBytes = DefaultQueue
	}
}

// DialTLS returns a Dial function for TLS. The peer's certificate must match the host in its
// address, unless config sets another name.
func DialTLS(config *tls.Config) func(ctx context.Context, address string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := platform.DialTCP(ctx, address)
		if err != nil {
			return nil, err
		}
		return httpx.Encrypt(ctx, conn, address, config)
	}
}
