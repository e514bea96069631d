package shared

import (
	"context"
	"errors"
	"hash/crc32"
	"net"
	"net/http"
	"runtime"
	"sync"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/sys/httpx"
	"paxos/internal/sys/logger"
	"paxos/internal/transport"
	"paxos/internal/transport/sleep"
	"paxos/internal/transport/stream"
	"paxos/protocol"
)

// ErrJoined is returned by Join if the process already has a node of the cluster.
var ErrJoined = errors.New("shared: this process already has a node of the cluster")

// Options configures Connections. Only Self is required. Dial, DialBack, AddHeader and Authorize are as in package stream.
type Options struct {
	Self      string // host:port at which the other hosts reach this one
	Log       hclog.Logger
	Dial      func(ctx context.Context, address string) (net.Conn, error)
	DialBack  *httpx.DialBack
	AddHeader func(http.Header)
	Authorize func(*http.Request) error
}

// Connections are the connections between this process and others.
// All methods are safe for concurrent use.
type Connections struct {
	self     string
	log      hclog.Logger
	logOwner logger.Owner
	stream   *stream.Transport
	ended    chan struct{}  // closed when receive has ended
	watching sync.WaitGroup // watchHosts
	absent   sync.Map       // has the IDs of the hosts that are absent

	mu      sync.Mutex // locked before that of a Transport
	nodes   map[protocol.ClusterID]*Transport
	failure error                   // why receive has ended
	arrived []*Transport            // buffer of deliver
	silent  map[protocol.NodeID]int // for each other host, the intervals since its last ping
}

// betweenHosts is the cluster in the upgrade requests of all hosts. Each
// datagram names its own. Nodes that are not on a host have another one.
const betweenHosts protocol.ClusterID = 0x73747368786170 // "paxhsts"

// hostID returns the id of the host at an address. Addresses of the same length
// that differ only within four consecutive bytes have different ones.
func hostID(address string) protocol.NodeID {
	return protocol.NodeID(max(crc32.ChecksumIEEE([]byte(address)), 1))
}

// New returns Connections without nodes. An HTTP/1.1 server must
// pass requests for stream.DefaultPath to Handler.
func New(o Options) *Connections {
	var logOwner logger.Owner
	o.Log, logOwner = logger.Queued(o.Log)
	c := &Connections{
		silent: make(map[protocol.NodeID]int),
		self:   o.Self, log: o.Log, logOwner: logOwner, ended: make(chan struct{}), nodes: make(map[protocol.ClusterID]*Transport),
		stream: stream.New(stream.Options{
			Self: protocol.Peer{Role: protocol.RoleServer, ID: hostID(o.Self)}, Cluster: betweenHosts,
			Log: o.Log, Dial: o.Dial, DialBack: o.DialBack, AddHeader: o.AddHeader, Authorize: o.Authorize,
		}),
	}
	go c.receive()
	c.watching.Go(c.watchHosts)
	return c
}

// Handler accepts the connections of other hosts.
func (c *Connections) Handler() http.Handler { return c.stream.Handler() }

// Join returns the transport of this process's node of a cluster. Close it when the node has ended.
func (c *Connections) Join(cluster protocol.ClusterID) (*Transport, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.failure != nil:
		return nil, c.failure
	case c.nodes[cluster] != nil:
		return nil, ErrJoined
	}
	t := newTransport(c, cluster)
	c.nodes[cluster] = t
	return t, nil
}

// connect connects this process to the hosts that its nodes need. The caller holds mu.
func (c *Connections) connect() {
	addresses := map[protocol.NodeID]string{hostID(c.self): c.self} // package stream does not connect to it
	for _, t := range c.nodes {
		for _, m := range *t.members.Load() {
			other, found := addresses[m.host]
			if found && other != m.address {
				c.log.Error("two hosts have the same id: change the port of one of them", "address", other, "other", m.address)
				m.address = min(m.address, other) // always the same one, so that its connection lasts
			}
			addresses[m.host] = m.address
		}
	}
	c.keepHosts(addresses)
	c.stream.SetPeers(addresses)
}

// receive passes on what arrives until the connections are closed.
func (c *Connections) receive() {
	defer close(c.ended)
	var datagrams []transport.Datagram
	for {
		var err error
		if datagrams, err = c.stream.Receive(datagrams[:0]); err != nil {
			c.end(err)
			return
		}
		c.deliver(datagrams, c.stream.Disconnected())
		clear(datagrams)  // do not keep the data alive
		runtime.Gosched() // Receive blocks this thread: let the nodes run first
	}
}

// deliver passes datagrams to the nodes of their clusters, and wakes these after the last one.
func (c *Connections) deliver(datagrams []transport.Datagram, disconnected []protocol.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range datagrams {
		if s, cluster, ok := sleep.Decode(d.Data); ok {
			if s == sleep.Ping {
				c.setSilence(protocol.NodeID(cluster), 0)
			} else if t := c.nodes[cluster]; t != nil {
				t.onSignal(s)
			}
		} else if t := c.nodes[protocol.PeekCluster(d.Data)]; t != nil && t.put(d) {
			c.arrived = append(c.arrived, t)
		}
	}
	for _, host := range disconnected {
		for _, t := range c.nodes {
			t.disconnect(host)
		}
	}
	for _, t := range c.arrived {
		t.Wake()
	}
	clear(c.arrived)
	c.arrived = c.arrived[:0]
}

// end makes Receive of all nodes return err.
func (c *Connections) end(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failure = err
	for _, t := range c.nodes {
		t.end(err)
	}
}

// Close closes the connections, and waits for all goroutines. Receive of nodes that were
// not closed returns transport.ErrClosed.
func (c *Connections) Close() error {
	err := c.stream.Close()
	<-c.ended
	c.watching.Wait()
	c.logOwner.Close()
	return err
}
