// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"slices"
	"testing"

	"paxos/protocol"
)

func TestServersAppendAfterClientsHaveEvictedTheirSessions(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	servers := w.servers(3)
	w.appendAll(numbered("before", 3))
	for i := 0; i < protocol.MaxSessions; i += 64 {
		var last *Call
		for n := i; n < i+64; n++ {
			last = servers[1].process.OpenSession(protocol.Nonce{200, byte(n), byte(n >> 8)})
		}
		must(t, w.await(last))
	}
	w.appendAll(numbered("after", 3))
	must(t, w.await(servers[0].process.Read()))
	if got, want := servers[0].entries(), append(numbered("before", 3), numbered("after", 3)...); !slices.Equal(got, want) {
		t.Errorf("the list is %q, want %q", got, want)
	}
}
