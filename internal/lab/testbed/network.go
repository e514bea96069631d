package testbed

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"paxos/internal/sys/system"
)

// Network has connections in memory that behave like those of TCP. A node is known by the address
// at which it listens, and "localhost" is another name for 127.0.0.1. All methods are safe for concurrent use.
type Network struct {
	delay time.Duration

	mu        sync.Mutex // also guards the listeners and connections
	listeners map[string]*listener
	conns     map[*conn]bool // the open ends
	lastPort  int
	cuts      []func(link) bool
	healed    chan struct{} // closed and replaced when cuts end
	unplugged map[string]bool
	stale     map[link]string // see Misdirect
}

// link is a pair of nodes.
type link struct{ from, to string }

func (l link) touches(node string) bool { return l.from == resolve(node) || l.to == resolve(node) }

const (
	// firstPort is where the ports begin that the network chooses.
	firstPort = 20000
	// keepAlive is how long a connection survives the cut of its link.
	keepAlive = 10 * time.Second
)

// NewNetwork returns a network in which data needs delay to arrive.
func NewNetwork(delay time.Duration) *Network {
	return &Network{
		delay:     delay,
		listeners: map[string]*listener{},
		conns:     map[*conn]bool{},
		lastPort:  firstPort,
		healed:    make(chan struct{}),
		stale:     map[link]string{},
		unplugged: map[string]bool{},
	}
}

// NewAddress returns an address that the network has not returned before.
func (n *Network) NewAddress() string { return "127.0.0.1:" + n.newPort() }

func (n *Network) newPort() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastPort++
	return strconv.Itoa(n.lastPort)
}

// resolve returns the spelling of an address that the network uses.
func resolve(address string) string {
	if port, found := strings.CutPrefix(address, "localhost:"); found {
		return "127.0.0.1:" + port
	}
	return address
}

// Listen listens at host:port. It chooses a port for 0.
func (n *Network) Listen(at string) (net.Listener, error) {
	at = resolve(at)
	if host, found := strings.CutSuffix(at, ":0"); found {
		at = host + ":" + n.newPort()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[at] != nil {
		return nil, address(at).failed("listen", syscall.EADDRINUSE)
	}
	l := &listener{network: n, address: address(at), changed: sync.NewCond(&n.mu)}
	n.listeners[at] = l
	return l, nil
}

// Dial connects the node at from to an address. That takes a round trip, or until the link has healed.
func (n *Network) Dial(ctx context.Context, from, to string) (net.Conn, error) {
	n.mu.Lock()
	wrong, stale := n.stale[link{from: resolve(from), to: to}]
	n.mu.Unlock()
	switch {
	case stale && wrong == "":
		<-ctx.Done()
	case stale:
		to = wrong
	}
	over := link{from: resolve(from), to: resolve(to)}
	remote := address(over.to)
	_ = system.Sleep(ctx, 2*n.delay)
	local := address(n.NewAddress())
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.isCut(over) && ctx.Err() == nil {
		healed := n.healed
		n.mu.Unlock()
		select {
		case <-healed:
		case <-ctx.Done():
		}
		n.mu.Lock()
	}
	l := n.listeners[over.to]
	switch {
	case ctx.Err() != nil:
		return nil, remote.failed("dial", ctx.Err())
	case l == nil || n.unplugged[over.from] || n.unplugged[over.to]:
		return nil, remote.failed("dial", syscall.ECONNREFUSED)
	}
	near := n.newConn(over, local)
	far := n.newConn(over, remote)
	near.peer = far
	far.peer = near
	l.backlog = append(l.backlog, far)
	l.changed.Broadcast()
	return near, nil
}

// DialContext is the method of a net.Dialer, for a client. No cut affects its connections.
func (n *Network) DialContext(ctx context.Context, _, to string) (net.Conn, error) {
	return n.Dial(ctx, to, to)
}

// AwaitName implements platform.Platform. There is nothing to look up, because Dial takes names.
func (n *Network) AwaitName(context.Context, string) {}

// Misdirect gives a node a stale DNS entry: its dials of a name, "localhost:port", go to another
// address. For "", they hang. Open connections stay. To renew the entry, pass the name as that address.
func (n *Network) Misdirect(node, name, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stale[link{from: resolve(node), to: name}] = to
}

// Cut cuts the link between two nodes. Neither is notified: data and
// dials wait, and a connection breaks if the cut lasts for 10 s.
func (n *Network) Cut(a, b string) {
	between := func(l link) bool { return l.touches(a) && l.touches(b) }
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts = append(n.cuts, between)
	healed := n.healed
	time.AfterFunc(keepAlive, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.healed == healed { // the cut has lasted
			n.reset(between)
		}
	})
}

// Partition cuts the links between the given nodes and all others, and heals the rest. The
// connections over those links break at once, so what was sent on them never arrives.
func (n *Network) Partition(nodes ...string) {
	side := map[string]bool{}
	for _, node := range nodes {
		side[resolve(node)] = true
	}
	crosses := func(l link) bool { return side[l.from] != side[l.to] }
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts = []func(link) bool{crosses}
	n.reset(crosses)
	close(n.healed)
	n.healed = make(chan struct{})
	for c := range n.conns {
		c.changed.Broadcast()
	}
}

// Heal ends all cuts.
func (n *Network) Heal() { n.Partition() }

// Disconnect breaks the connections between a node and the others. They can dial again at once.
func (n *Network) Disconnect(node string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reset(func(l link) bool { return l.touches(node) && l.from != l.to })
}

// isCut reports whether a link is cut. The caller holds mu.
func (n *Network) isCut(l link) bool {
	return slices.ContainsFunc(n.cuts, func(cut func(link) bool) bool { return cut(l) })
}

// setUnplugged breaks the connections of a node, as the end of its process does. An unplugged node gets no others.
func (n *Network) setUnplugged(node string, unplugged bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unplugged[resolve(node)] = unplugged
	n.reset(func(l link) bool { return l.touches(node) })
}

// reset breaks the connections over some links. The caller holds mu.
func (n *Network) reset(links func(link) bool) {
	for c := range n.conns {
		if links(c.link) {
			c.end(syscall.ECONNRESET)
		}
	}
}
