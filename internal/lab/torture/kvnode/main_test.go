package main

import (
	"net"
	"testing"

	"paxos/engine"
	"paxos/internal/lab/testutil/ensure"
)

// In its network namespaces, torture sets PAXOS_INSECURE. A host takes that option, and its groups must not.
func TestANodeStartsInsecureOnEachNetwork(t *testing.T) {
	for _, network := range []string{"listener", "tls", "host", "journal"} {
		t.Run(network, func(t *testing.T) {
			peers, err := net.Listen("tcp", "127.0.0.1:0")
			ensure.NoError(t, err)
			s := settings{
				Options: engine.Options{Dir: t.TempDir(), Self: peers.Addr().String(), Cluster: "test", Init: true, Insecure: true},
				network: network,
			}
			_, shutdown, err := s.start(t.Context(), peers)
			ensure.NoError(t, err)
			ensure.NoError(t, shutdown(t.Context()))
		})
	}
}
