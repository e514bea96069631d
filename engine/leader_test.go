package engine

import (
	"sync/atomic"
	"testing"
)

func TestALeaderWhoseMachineHangsHandsOver(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		var hanging atomic.Bool
		release := make(chan struct{})
		defer close(release)
		nodes[0].machine.before = func([]byte) {
			if hanging.Load() {
				<-release
			}
		}
		startAll(nodes)
		must(t, nodes[0].Transfer(patient(t), nodes[0].ID()))
		hanging.Store(true)
		propose(t, nodes[1], "hangs on the leader")
		eventually(t, "another node leads", func() bool { return nodes[1].Leader().Leads || nodes[2].Leader().Leads })
	})
}
