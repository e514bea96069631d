package node

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"paxos/protocol"
)

// testTimeout is much longer than any of these tests takes, even on a busy machine.
const testTimeout = 3 * time.Minute

// Acknowledged values must be learnable even if the leader stops
// before it has told the acceptors which values are decided.
func TestTheLeaderEndsRightAfterAnAcknowledgement(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		c.tune = func(o *Options) { o.Timing.Heartbeat = 40 * time.Millisecond }
		leader := c.startAll(3, 1, 0)[3]
		c.submit(1, numbered("first", 1))
		c.start(protocol.RoleProposer, 2)
		time.Sleep(200 * time.Millisecond) // the second proposer becomes a follower
		c.submit(2, numbered("second", 1))
		leader.stop()
		c.submit(3, numbered("third", 5))
		late := c.start(protocol.RoleLearner, 2)
		checkAll(t, late.output.wait(t, 7), numbered("first", 1), numbered("second", 1), numbered("third", 5))
	})
}

// All acceptors lose power, unnoticed by the leader. They restart
// with their votes, but do not know which values are decided.
func TestAllAcceptorsAreKilledWhileTheLeaderStays(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		all := c.startAll(3, 1, 0)
		c.submit(1, numbered("before", 100))
		time.Sleep(200 * time.Millisecond) // until the acceptors know that all values are decided
		synctest.Wait()
		for id := protocol.NodeID(1); id <= 3; id++ {
			dir := c.options(protocol.RoleAcceptor, id).DataDir
			must(t, os.CopyFS(dir+".killed", os.DirFS(dir)))
		}
		for id := protocol.NodeID(1); id <= 3; id++ {
			all[id-1].stop()
			dir := c.options(protocol.RoleAcceptor, id).DataDir
			must(t, os.RemoveAll(dir))
			must(t, os.Rename(dir+".killed", dir))
			all[id-1] = c.start(protocol.RoleAcceptor, id)
		}
		c.submit(2, numbered("after", 5))
		late := c.start(protocol.RoleLearner, 2)
		checkAll(t, late.output.wait(t, 105), numbered("before", 100), numbered("after", 5))
	})
}

// All processes stop at once under load, and restart.
func TestEverythingStopsUnderLoadAndComesBack(t *testing.T) {
	c := newTestCluster(t, 3)
	all := c.startAll(3, 2, 1)
	values := numbered("v", 20000)
	acked := make(chan struct{})
	go func() { defer close(acked); c.submit(1, values) }()
	all[3].output.wait(t, 500)
	for round := range 2 {
		parallel(stopAll(all)...)
		c.tune = func(o *Options) { o.Init = false }
		all = c.startAll(3, 2, 1)
		all[3].output.wait(t, 1000*(round+1))
	}
	<-acked
	checkAll(t, all[3].output.wait(t, len(values)), values)
}

func stopAll(all []*role) (stops []func()) {
	for _, r := range all {
		stops = append(stops, r.stop)
	}
	return stops
}
