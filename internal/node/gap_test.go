// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"slices"
	"testing"

	"paxos/protocol"
)

// Peers keep 32 KiB of decisions in memory, and more in their logs. A checkpoint would transfer
// the head of the list, and be outdated under load by the time it is installed.
func TestAPeerWithAGapGetsItFromTheLogOfAnother(t *testing.T) {
	w := newManualCluster(t, 3, 3)
	for id := protocol.NodeID(1); id <= 3; id++ {
		h := w.host(protocol.RoleServer, id)
		h.tune = func(o *Options, _ *Env) { o.LogBytes = 1 << 20 }
		h.start()
	}
	late := w.hosts[2]
	w.appendAll(numbered("before", 30))
	late.crash()
	missed := numbered(string(make([]byte, 300)), 300)
	w.appendAll(missed)
	late.wire.in = nil // messages sent while it was down are lost
	installed := false
	late.tune = func(_ *Options, e *Env) { e.Watch.Installed = func(protocol.Instance) { installed = true } }
	late.start()
	w.until("the late server has the list", func() bool { return len(late.entries()) == 330 })
	if got := late.entries(); !slices.Equal(got[30:], missed) {
		t.Error("the late server has different values")
	}
	if installed {
		t.Error("a checkpoint was installed for a gap that the peers' logs cover")
	}
	if n := w.hosts[0].figures().Learner.Answered + w.hosts[1].figures().Learner.Answered; n < 50 {
		t.Errorf("%d pages of decisions were counted", n)
	}
}
