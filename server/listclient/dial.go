package listclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"paxos/internal/sys/httpx"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
)

// newTransport returns the default of Config.Transport. It uses no proxy.
func newTransport(cfg Config, d *dialer) *http.Transport {
	var protocols http.Protocols
	protocols.SetHTTP1(true) // the servers speak nothing else
	return &http.Transport{
		DialContext:         d.dial,
		TLSClientConfig:     httpx.WithoutHTTP2(cfg.TLS),
		TLSHandshakeTimeout: cfg.DialTimeout * maxStretch, // a request may give up sooner
		Protocols:           &protocols,
		DisableCompression:  true,
		MaxIdleConnsPerHost: 2 * maxPipeline,  // for appends and for reads
		IdleConnTimeout:     30 * time.Second, // servers close idle connections after 2 min
		ReadBufferSize:      readBuffer,
		WriteBufferSize:     readBuffer,
	}
}

// maxAvoided limits the failed addresses that a client remembers.
const maxAvoided = 64

// dialer opens connections, and chooses among the addresses of a server's name.
type dialer struct {
	connect  func(ctx context.Context, network, address string) (net.Conn, error)
	resolver *platform.Resolver   // nil: connect takes names
	timeout  func() time.Duration // for a lookup, and for each address

	mu sync.Mutex
	// avoided has the addresses that have failed, the latest last. A position
	// in the resolver's answer would not do, because its order may change.
	avoided []string
}

func newDialer(lifetime context.Context, cfg Config, slow *stretch) *dialer {
	d := &dialer{connect: cfg.Dial, timeout: func() time.Duration { return cfg.DialTimeout * slow.factor() }}
	if cfg.Dial == nil { // otherwise, a name may mean something only to a proxy
		d.connect = new(net.Dialer).DialContext
		d.resolver = platform.NewResolver(lifetime, platform.LookupHost)
	}
	return d
}

// dial connects to the first address of a server that accepts.
func (d *dialer) dial(ctx context.Context, network, server string) (net.Conn, error) {
	addresses, err := d.resolve(ctx, server)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	var first error
	for _, address := range addresses {
		limited, cancel := context.WithTimeout(ctx, d.timeout())
		conn, err := d.connect(limited, network, address)
		cancel()
		if err == nil {
			return &connection{Conn: conn, address: address}, nil
		}
		d.avoid(address)
		if first = cmp.Or(first, err); ctx.Err() != nil {
			break
		}
	}
	return nil, first
}

// resolve returns the addresses of a server, in the order in which to try them.
func (d *dialer) resolve(ctx context.Context, server string) (addresses []string, err error) {
	if d.resolver == nil {
		return []string{server}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, d.timeout())
	defer cancel()
	host, port, _ := net.SplitHostPort(server) // New has checked it
	hosts, err := d.resolver.Lookup(ctx, host)
	for _, host := range hosts {
		addresses = append(addresses, net.JoinHostPort(host, port))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	slices.SortStableFunc(addresses, func(a, b string) int { return slices.Index(d.avoided, a) - slices.Index(d.avoided, b) })
	return addresses, err
}

// avoid makes an address the last one to try.
func (d *dialer) avoid(address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.avoided = append(slices.DeleteFunc(d.avoided, func(a string) bool { return a == address }), address)
	d.avoided = d.avoided[max(len(d.avoided)-maxAvoided, 0):]
}

// connection reports all bytes that arrive. TLS and net/http hold them back until a record or a chunk is complete.
type connection struct {
	net.Conn
	address  string
	watchdog atomic.Pointer[watchdog] // of the latest attempt that has used it
}

func (c *connection) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if w := c.watchdog.Load(); w != nil && n > 0 {
		w.hear()
	}
	return n, err
}

func withoutTLS(conn net.Conn) net.Conn {
	if secure, ok := conn.(*tls.Conn); ok {
		return secure.NetConn()
	}
	return conn
}

// traffic is what the kernel knows about a connection. A field is 0 if it is unknown.
type traffic struct {
	unacked int    // written bytes that have yet to reach the peer
	packets uint32 // that have crossed, also behind a lost one
}

// advancedFrom reports whether data has crossed since an earlier sample, which may be the zero value.
func (t traffic) advancedFrom(before traffic) bool {
	return t.unacked < before.unacked || before.packets != 0 && t.packets != before.packets
}

func trafficOf(conn net.Conn) (t traffic) {
	own, exclusive := conn.(*connection)
	if exclusive {
		conn = own.Conn
	}
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return t
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // fails only after Close
			t.unacked = system.Unacknowledged(fd)
			if exclusive { // with HTTP/2, the packets may belong to other requests
				t.packets = system.CrossedPackets(fd)
			}
		})
	}
	return t
}
