package stream

import (
	"context"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/transport"
	"paxos/protocol"
)

// must ends the test if an error is not nil, and eventually if something does not hold in time.
var (
	must       = ensure.NoError
	eventually = ensure.Soon
)

// patience limits how long a test waits. Only a failing test waits that long.
const patience = 2 * time.Minute

const cluster = protocol.ClusterID(0xc1)

// server is a transport with its own HTTP server.
type server struct {
	*Transport
	id      protocol.NodeID
	address string
	http    *http.Server
}

func options(id protocol.NodeID) Options {
	return Options{Self: protocol.Peer{Role: protocol.RoleServer, ID: id}, Cluster: cluster}
}

// start starts a server on a free port of 127.0.0.1, without peers.
func start(t testing.TB, o Options) *server {
	t.Helper()
	return startAt(t, o, "127.0.0.1:0")
}

func startAt(t testing.TB, o Options, address string) *server {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", address)
	must(t, err)
	return startOn(t, o, listener)
}

func startOn(t testing.TB, o Options, listener net.Listener) *server {
	s := &server{Transport: New(o), id: o.Self.ID, address: listener.Addr().String()}
	// Connections must not time out on a busy machine, because lost datagrams are not repeated.
	s.times = times{connect: patience, write: patience, ack: patience}
	mux := http.NewServeMux()
	mux.Handle(DefaultPath, s.Handler())
	s.http = &http.Server{Handler: mux, ReadHeaderTimeout: patience}
	go s.http.Serve(listener)
	t.Cleanup(s.stop)
	return s
}

// stop stops a server as if its process had ended.
func (s *server) stop() {
	s.http.Close()
	s.Transport.Close()
}

// acquaint makes all servers peers of each other and waits until they are connected.
func acquaint(t testing.TB, servers ...*server) {
	t.Helper()
	addresses := make(map[protocol.NodeID]string)
	for _, s := range servers {
		addresses[s.id] = s.address
	}
	for _, s := range servers {
		s.SetPeers(addresses)
	}
	for _, s := range servers {
		connected(t, s)
	}
}

// connected waits until s is connected to all its peers, in both directions.
func connected(t testing.TB, s *server) {
	t.Helper()
	eventually(t, "all peers are connected", func() bool {
		return !slices.ContainsFunc(s.Peers(), func(p PeerStatus) bool { return !p.Connected || !p.Heard })
	})
}

// receive returns the next n datagrams.
func receive(t testing.TB, m transport.Transport, n int) []transport.Datagram {
	t.Helper()
	defer time.AfterFunc(patience, func() { m.Close() }).Stop()
	var got []transport.Datagram
	for len(got) < n {
		var err error
		if got, err = m.Receive(got); err != nil {
			t.Fatalf("%d of %d datagrams, then %v", len(got), n, err)
		}
	}
	return got
}

func datagram(text string) transport.Datagram {
	return transport.Datagram{Group: protocol.GroupLearners, Data: []byte(text)}
}

func to(id protocol.NodeID, text string) transport.Datagram {
	d := datagram(text)
	d.Only = protocol.Peer{Role: protocol.RoleServer, ID: id}
	return d
}

func texts(datagrams []transport.Datagram) []string {
	var all []string
	for _, d := range datagrams {
		all = append(all, string(d.Data))
	}
	return all
}
