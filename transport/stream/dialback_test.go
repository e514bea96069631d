package stream

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/verify/testbed"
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
		"one address":       {"n2:5000", "192.0.2.8:6000", "n2:5000", source, "192.0.2.8:6000"},
		"started elsewhere": {"n9:5000", "[::]:5000", "n2:5000", source, ""},
		"no name":           {"192.0.2.2:5000", "[::]:5000", "192.0.2.2:5000", source, ""},
		"NAT":               {"n2:5000", "[::]:5000", "n2:5000", "192.0.2.1:40000", ""},
		"its own loopback":  {"n2:5000", "127.0.0.1:5000", "n2:5000", source, ""},
		"no IP listener":    {"n2:5000", "", "n2:5000", source, ""},
	} {
		header := make(http.Header)
		back := DialBack{Self: c.self, Listener: net.TCPAddrFromAddrPort(ipAndPort(c.listener))}
		back.offer(header, connFrom{source: source})
		if got := offered(header, c.member, c.remote); got != ipAndPort(c.want) {
			t.Errorf("%s: got %v, want %q", name, got, c.want)
		}
	}
}

func TestDiallingBackFollowsTheNewestConnectionAndEndsWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := testbed.NewNetwork(time.Millisecond)
		members := map[protocol.NodeID]string{1: "localhost:1", 2: "n2:1"}
		var dials atomic.Int64
		startMember := func(id protocol.NodeID, at string) *server {
			listener, err := network.Listen(at)
			must(t, err)
			o := options(id)
			o.Dial = func(ctx context.Context, to string) (net.Conn, error) { return network.Dial(ctx, at, to) }
			o.DialBack = &DialBack{Self: members[id], Listener: listener.Addr(), Dial: func(ctx context.Context, _, to string) (net.Conn, error) {
				if id == 1 {
					dials.Add(1)
				}
				return o.Dial(ctx, to)
			}}
			s := startOn(t, o, listener)
			s.SetPeers(members)
			return s
		}
		a := startMember(1, "127.0.0.1:1")
		connected(t, startMember(2, "127.0.0.2:1"))

		network.Cut("127.0.0.1:1", "127.0.0.2:1") // the old process vanishes without closing its connections
		moved := startMember(2, "127.0.0.3:1")
		time.Sleep(time.Second)
		a.Send(randomDatagrams(1))
		receive(t, moved, 1)

		moved.stop()
		for len(a.Disconnected()) == 0 {
			_, err := a.Receive(nil)
			must(t, err)
		}
		time.Sleep(time.Minute)
		if got := dials.Load(); got != 2 {
			t.Errorf("dialled back %d times, want once for each IP address", got)
		}
	})
}

func TestALateLookupDoesNotReplaceTheConnectionFromDiallingBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := testbed.NewNetwork(time.Millisecond)
		members := map[protocol.NodeID]string{1: "localhost:1", 2: "localhost:2"}
		lookup := map[protocol.NodeID]time.Duration{1: 2 * dialBackMin}
		var upgrades atomic.Int64
		for id, self := range members {
			listener, err := network.Listen(self)
			must(t, err)
			o := options(id)
			o.AddHeader = func(http.Header) { upgrades.Add(1) }
			o.DialBack = &DialBack{Self: self, Listener: listener.Addr(), Dial: network.DialContext}
			o.Dial = func(ctx context.Context, to string) (net.Conn, error) {
				time.Sleep(lookup[id])
				return network.Dial(ctx, self, to)
			}
			startOn(t, o, listener).SetPeers(members)
		}
		time.Sleep(2 * patience)
		if got := upgrades.Load(); got != 2 {
			t.Errorf("%d upgrade requests, want one for each direction", got)
		}
	})
}
