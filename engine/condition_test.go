package engine

import (
	"testing"
	"time"

	"paxos/internal/health"
	"paxos/internal/verify/testbed"
)

// A sleeping node's clock stands still, so it cannot time the hang.
func TestAHangShowsInASleepingGroup(t *testing.T) {
	for want, hang := range map[Condition]func(*testNode) (resume func()){
		health.DiskStalled: func(n *testNode) func() { return volumeOf(n.Engine.options.Dir).Hang(testbed.Syncs) },
		health.MachineStalled: func(n *testNode) func() {
			resumed := make(chan struct{})
			n.machine.before = func([]byte) { <-resumed }
			return func() { close(resumed) }
		},
	} {
		t.Run(string(want), simulated(func(t *testing.T) {
			var hosts []*Host
			for _, self := range freeAddresses(t, 3) {
				h, err := StartHost(HostOptions{Dir: testbed.NetworkOf(t).Mount(t, t.TempDir()).Dir(), Self: self})
				must(t, err)
				t.Cleanup(func() { must(t, h.Stop()) })
				hosts = append(hosts, h)
			}
			nodes := startGroup(t, hosts, "a")
			propose(t, nodes[0], "before")
			leader := awaitSleep(t, nodes)
			sick := nodes[(leader+1)%3]
			time.Sleep(time.Minute)
			defer hang(sick)()
			propose(t, nodes[leader], "x")
			time.Sleep(25 * time.Second)
			if got, other := sick.Status().Condition, nodes[leader].Status().Condition; got != want || other != ConditionOK {
				t.Errorf("the condition is %q, and the leader's %q", got, other)
			}
		}))
	}
}

func TestOnlyAnUnplannedChangeCountsAsAFailureOfTheLeader(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 5)
		failures := func() uint64 {
			propose(t, nodes[4], "x")
			time.Sleep(time.Second)
			f, _ := nodes[4].Figures()
			return f.LeaderFailures
		}
		before := failures()
		for _, to := range []*testNode{nodes[1], nodes[4], nodes[0]} {
			must(t, to.Transfer(patient(t), to.ID()))
		}
		nodes[0].stop()
		must(t, nodes[1].Transfer(patient(t), nodes[1].ID()))
		if got := failures() - before; got != 0 {
			t.Errorf("transfers and a clean stop count as %d failures", got)
		}
		nodes[1].crash()
		if got := failures() - before; got != 1 {
			t.Errorf("a crash counts as %d failures", got)
		}
		nodes[1].start()
	})
}
