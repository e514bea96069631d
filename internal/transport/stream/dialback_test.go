package stream

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/sys/httpx"
	"paxos/protocol"
)

// connFrom is a connection that has only its local address.
type connFrom struct {
	net.Conn
	source string
}

func (c connFrom) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(ipAndPort(c.source)) }

func TestOnlyAMemberWithANameAndADirectConnectionIsDialledBack(t *testing.T) {
	const source = "192.0.2.7:40000"
	for name, c := range map[string]struct{ self, listener, member, remote, want string }{
		"all addresses":     {"n2:5000", "[::]:5000", "n2:5000", source, "192.0.2.7:5000"},
		"one address":       {"n2:5000", "192.0.2.7:6000", "n2:5000", source, "192.0.2.7:6000"},
		"another host":      {"n2:5000", "192.0.2.8:6000", "n2:5000", source, ""},
		"started elsewhere": {"n9:5000", "[::]:5000", "n2:5000", source, ""},
		"no name":           {"192.0.2.2:5000", "[::]:5000", "192.0.2.2:5000", source, ""},
		"NAT":               {"n2:5000", "[::]:5000", "n2:5000", "192.0.2.1:40000", ""},
		"its own loopback":  {"n2:5000", "127.0.0.1:5000", "n2:5000", source, ""},
		"no IP listener":    {"n2:5000", "", "n2:5000", source, ""},
	} {
		header := make(http.Header)
		back := httpx.DialBack{Self: c.self, Listener: net.TCPAddrFromAddrPort(ipAndPort(c.listener))}
		offer(&back, header, connFrom{source: source})
		if got := offered(header, c.member, c.remote); got != ipAndPort(c.want) {
			t.Errorf("%s: got %v, want %q", name, got, c.want)
		}
	}
}

func TestAnOfferOfAllAddressesIsIgnored(t *testing.T) {
	for _, source := range []string{"192.0.2.7:40000", "127.0.0.1:40000"} {
		if got := offered(http.Header{dialBackHeader: {"n2:1 " + source + " 0.0.0.0:1"}}, "n2:1", source); got.IsValid() {
			t.Errorf("from %s: got %v", source, got)
		}
	}
}

// The name of member 2, and two places for it. The name leads nowhere unless a test sets an entry.
const (
	name2       = "n2:1"
	place2      = "127.0.0.2:1"
	otherPlace2 = "127.0.0.22:1"
	place1      = "127.0.0.1:1"
	place3      = "127.0.0.3:1"
)

// namedCluster has three members in simulated time. Member 3 resolves name2 to place2.
type namedCluster struct {
	*testbed.Network
	t         *testing.T
	dialsBack atomic.Int64
}

func withNames(t *testing.T, delay time.Duration, test func(*testing.T, *namedCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &namedCluster{Network: testbed.NewNetwork(delay), t: t}
		c.Misdirect(place3, name2, place2)
		test(t, c)
	})
}

func (c *namedCluster) start(id protocol.NodeID, at string) *server {
	members := map[protocol.NodeID]string{1: place1, 2: name2, 3: place3}
	listener, err := c.Listen(at)
	must(c.t, err)
	o := options(id)
	o.Dial = func(ctx context.Context, to string) (net.Conn, error) { return c.Dial(ctx, at, to) }
	o.DialBack = &httpx.DialBack{Self: members[id], Listener: listener.Addr(), Dial: func(ctx context.Context, _, to string) (net.Conn, error) {
		c.dialsBack.Add(1)
		return o.Dial(ctx, to)
	}}
	s := startOn(c.t, o, listener)
	s.times = defaultTimes
	s.SetPeers(members)
	go func() { // only Receive notices the end of a connection
		for err == nil {
			_, err = s.Receive(nil)
		}
	}()
	return s
}

func TestACopyThatNoNameLeadsToRefusesToBeDialledBack(t *testing.T) {
	withNames(t, time.Millisecond, func(t *testing.T, c *namedCluster) {
		first := c.start(1, place1)
		c.start(2, otherPlace2)
		time.Sleep(time.Minute)
		if p := first.Peers()[0]; p.Connected || c.dialsBack.Load() == 0 {
			t.Errorf("after %d dials back: %+v", c.dialsBack.Load(), p)
		}
	})
}

func TestOnlyARecentConnectionByNameAllowsDiallingBack(t *testing.T) {
	withNames(t, time.Millisecond, func(t *testing.T, c *namedCluster) {
		c.start(2, place2)
		c.start(3, place3) // its connection stays open
		for i, want := range []bool{true, true, false} {
			first := c.start(1, place1)
			time.Sleep(20 * time.Second)
			if p := first.Peers()[0]; p.Connected != want {
				t.Errorf("start %d: %+v", i, p)
			}
			first.stop()
		}
	})
}

func TestACopyDoesNotDisturbAConnectionFromDiallingBack(t *testing.T) {
	withNames(t, time.Millisecond, func(t *testing.T, c *namedCluster) {
		c.start(2, place2)
		c.start(3, place3)
		first := c.start(1, place1)
		connected(t, first)
		c.start(2, otherPlace2)
		time.Sleep(time.Minute)
		if p := first.Peers()[0]; !p.Connected || p.Reconnects > 0 {
			t.Errorf("got %+v", p)
		}
	})
}

func TestAPeerIsDialledBackSoonIfItsOldAddressIsSilent(t *testing.T) {
	for absent := time.Second; absent < 30*time.Second; absent += 3 * time.Second {
		withNames(t, time.Millisecond, func(t *testing.T, c *namedCluster) {
			_, err := c.Listen(otherPlace2)
			must(t, err)
			c.Misdirect(place1, name2, otherPlace2)
			first := c.start(1, place1)
			time.Sleep(absent)
			c.start(2, place2)
			time.Sleep(time.Second) // it refuses during this time
			c.start(3, place3)
			time.Sleep(defaultTimes.connect)
			if p := first.Peers()[0]; !p.Connected {
				t.Errorf("absent for %v: %+v", absent, p)
			}
		})
	}
}

func TestAPeerThatIsDistantOrGoneIsNotDialledBack(t *testing.T) {
	withNames(t, 600*time.Millisecond, func(t *testing.T, c *namedCluster) {
		c.Misdirect(place1, name2, place2)
		c.start(1, place1)
		second := c.start(2, place2)
		time.Sleep(time.Second) // its request arrives while member 3 is still dialling
		third := c.start(3, place3)
		connected(t, third)
		second.stop()
		time.Sleep(time.Minute)
		if got := c.dialsBack.Load(); got > 0 {
			t.Errorf("dialled back %d times", got)
		}
	})
}
