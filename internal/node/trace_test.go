// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/protocol"
)

func TestTheLevelTraceShowsPaxosButNoValue(t *testing.T) {
	for name, roles := range map[string][]protocol.Role{
		"roles":   {protocol.RoleAcceptor, protocol.RoleAcceptor, protocol.RoleProposer, protocol.RoleLearner},
		"servers": {protocol.RoleServer, protocol.RoleServer},
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			w := newManualCluster(t, 1, 2)
			for i, role := range roles {
				h := w.host(role, protocol.NodeID(1+i%2))
				h.tune = func(o *Options, _ *Env) { o.Log = hclog.New(&hclog.LoggerOptions{Level: hclog.Trace, Output: &log}) }
				h.start()
			}
			if name == "servers" {
				w.appendAll([]string{"secret"})
			} else {
				w.learn("secret")
			}
			w.pass(time.Second) // all have the decisions in their logs
			for _, kind := range []string{"prepare", "promise", "accept", "accepted"} {
				if !strings.Contains(log.String(), "sent "+kind+": peer=") || !strings.Contains(log.String(), "received "+kind+": peer=") {
					t.Errorf("the log lacks a sent or a received %s", kind)
				}
			}
			w.hosts[0].crash()
			w.hosts[0].start() // the replay decides nothing
			const decision = `] decided: instance=2 value="[session 1 commands 1-1]" length=1` + "\n"
			if n := strings.Count(log.String(), decision); n != len(roles) || strings.Contains(log.String(), "secret") {
				t.Errorf("%d decisions, want one for each process, and no value:\n%s", n, &log)
			}
		})
	}
}

func TestADecisionAllocatesNothingAboveTheLevelTrace(t *testing.T) {
	c := smallRoles(t).hosts[0].process.loop.core
	value := protocol.Value(nil).AppendOpen(protocol.Nonce{1})
	if n := testing.AllocsPerRun(100, func() { c.applied(1000, value) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
