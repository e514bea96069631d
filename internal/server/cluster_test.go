package server

import (
	"context"
	"net/http"
	"slices"
	"testing"

	"paxos/engine"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
)

// cluster has list servers with real engines. It runs in testbed.Test.
type cluster struct {
	t       *testing.T
	network *testbed.Network
	servers []*clusterServer
}

// clusterOptions are the settings of all servers of a cluster.
type clusterOptions struct {
	engine engine.Options // without the folder and the addresses
	limits Limits
}

// clusterServer is a server of a cluster, across its restarts.
type clusterServer struct {
	*testServer                // of the latest start
	node        *engine.Engine // nil while the power is off
	volume      *testbed.Volume
	options     clusterOptions
}

// startCluster founds a cluster, and returns when all its servers are ready.
func startCluster(t *testing.T, servers int, o clusterOptions) *cluster {
	t.Helper()
	c := &cluster{t: t, network: testbed.NetworkOf(t)}
	o.engine.Mount = true
	for range servers {
		o.engine.Peers = append(o.engine.Peers, c.network.NewAddress())
	}
	for _, address := range o.engine.Peers {
		s := &clusterServer{volume: c.network.Mount(t, t.TempDir()), options: o}
		s.options.engine.Dir = s.volume.Dir()
		s.options.engine.Self = address
		c.servers = append(c.servers, s)
		c.start(s)
	}
	c.awaitReady()
	return c
}

// soleServer returns the server of a cluster of one.
func soleServer(t *testing.T, o clusterOptions) *testServer {
	t.Helper()
	return startCluster(t, 1, o).servers[0].testServer
}

// start starts a server as 'paxos server' does: peers reach its engine through its HTTP server.
func (c *cluster) start(s *clusterServer) {
	c.t.Helper()
	o := s.options.engine
	o.Init = s.testServer == nil
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	e, err := engine.Start(ctx, o)
	must(c.t, err)
	s.node = e
	c.t.Cleanup(func() {
		if s.node == e {
			must(c.t, e.Stop())
		}
	})
	s.testServer = serveAt(c.t, o.Self, Options{Engine: e.List(), Peer: e.PeerHandler(), PeerStatus: peersOf(e), Limits: s.options.limits})
}

// peersOf returns the Options.PeerStatus of an engine.
func peersOf(e *engine.Engine) func() []PeerStatus {
	return func() (all []PeerStatus) {
		for _, p := range e.Peers() {
			all = append(all, PeerStatus{ID: p.ID, Address: p.Address, Connected: p.Connected})
		}
		return all
	}
}

// cutPower ends servers at the same moment. They lose what they have not synced.
func (c *cluster) cutPower(servers ...*clusterServer) {
	if len(servers) == 0 {
		return
	}
	s := servers[0]
	s.volume.CutPower(s.addr, func() {
		c.cutPower(servers[1:]...) // first, because a stop may take time
		_ = s.node.Stop()          // it can neither save nor send anything
		s.node = nil
		must(c.t, s.stop())
	})
}

// awaitReady waits until all servers, which must be running, pass the check of a load balancer.
func (c *cluster) awaitReady() {
	c.t.Helper()
	for _, s := range c.servers {
		ensure.Soon(c.t, s.addr+" is ready", func() bool {
			status, _, _ := s.call("GET", "/readyz", "")
			return status == http.StatusOK
		})
	}
}

// roles waits for a leader, and returns it and the server after it.
func (c *cluster) roles() (leader, follower *clusterServer) {
	c.t.Helper()
	var i int
	ensure.Soon(c.t, "a server leads", func() bool {
		i = slices.IndexFunc(c.servers, func(s *clusterServer) bool { return s.node != nil && s.node.Leader().Leads })
		return i >= 0
	})
	return c.servers[i], c.servers[(i+1)%len(c.servers)]
}
