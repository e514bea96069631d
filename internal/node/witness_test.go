// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"testing"

	"paxos/internal/node/witness"
	"paxos/protocol"
)

func TestALeaderReportsThatItHasTheOnlyCopy(t *testing.T) {
	w := newManualCluster(t, 1, 2)
	w.quiet = true
	servers := w.servers(2)
	w.appendAll(numbered("before", 3))
	added := servers[0].process.AddMemberAs("witness:1", protocol.KindWitness)
	w.until("the witness is added", added.Done)
	if added.Err() != nil {
		t.Fatal(added.Err())
	}
	third := w.host(protocol.RoleServer, 3)
	third.tune = func(o *Options, _ *Env) { o.Witness = true }
	third.start()
	w.until("the witness votes", func() bool {
		m := servers[0].process.Members()
		return len(m.Voters) == 3 && !m.Changing()
	})
	leader, other := leaders(servers)
	w.until("a server leads", func() bool {
		leader, other = leaders(servers)
		return leader != nil
	})
	onlyCopy := func() bool { return leader.process.loop.machine.OnlyCopy(leader.process.loop.now()) }
	w.pass(2 * witness.OnlyCopyAfter)
	if onlyCopy() {
		t.Error("reported while the other server is up to date")
	}
	other.crash()
	w.pass(witness.OnlyCopyAfter / 2)
	if onlyCopy() {
		t.Error("reported during a short restart")
	}
	w.until("the leader reports it", onlyCopy)
	other.wire.in = nil // a host that is down receives nothing
	other.start()
	w.until("the other server is up to date again", func() bool { return !onlyCopy() })
}
