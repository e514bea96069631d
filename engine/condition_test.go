package engine

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"paxos/internal/core/health"
	"paxos/internal/lab/testbed"
)

// startSleepers returns a group of three on volumes, once it sleeps.
func startSleepers(t *testing.T) ([]*testNode, int) {
	var hosts []*Host
	for _, self := range freeAddresses(t, 3) {
		h, err := StartHost(HostOptions{Dir: testbed.NetworkOf(t).Mount(t, t.TempDir()).Dir(), Self: self})
		must(t, err)
		t.Cleanup(func() { must(t, h.Stop()) })
		hosts = append(hosts, h)
	}
	nodes := startGroup(t, hosts, "a")
	propose(t, nodes[0], "before")
	return nodes, awaitSleep(t, nodes)
}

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
			nodes, leader := startSleepers(t)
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
			time.Sleep(3 * time.Second) // an announcement may be late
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

// slowDown lets operations of a node's volume complete only at intervals, until the returned function is called.
func slowDown(n *testNode, op testbed.Operation, interval time.Duration) (end func()) {
	volume, ended := volumeOf(n.options.Dir), make(chan struct{})
	resume := volume.Hang(op)
	go func() {
		for {
			select {
			case <-ended:
				resume()
				return
			case <-time.After(interval):
				next := volume.Hang(op)
				resume()
				resume = next
			}
		}
	}()
	return func() { close(ended) }
}

// slowMachine lets each command take 4 s, until the returned function is called.
func slowMachine(n *testNode) (end func()) {
	ended := make(chan struct{})
	n.machine.before = func([]byte) {
		select {
		case <-ended:
		case <-time.After(4 * time.Second):
		}
	}
	return func() { close(ended) }
}

func TestASleepingGroupTellsOneSlowMachineFromThree(t *testing.T) {
	for slow, want := range map[int]Condition{1: health.Slow, 3: health.OK} {
		t.Run(string(want), simulated(func(t *testing.T) {
			nodes, leader := startSleepers(t)
			time.Sleep(time.Minute)
			for i := range slow {
				defer slowMachine(nodes[(leader+1+i)%3])()
			}
			for range 20 {
				go nodes[leader].Propose(t.Context(), []byte("x"))
			}
			for range 2 {
				time.Sleep(25 * time.Second)
				if got := nodes[(leader+1)%3].Status().Condition; got != want {
					t.Errorf("the condition is %q", got)
				}
			}
		}))
	}
}

func TestAMemberIsSlowOnlyIfTheOthersAreFaster(t *testing.T) {
	for name, crawl := range map[string]func(*testNode) (end func()){
		"disk":    func(n *testNode) func() { return slowDown(n, testbed.Syncs, 15*time.Second) },
		"machine": slowMachine,
	} {
		for _, fast := range []int{2, 0} {
			t.Run(fmt.Sprint(name, " beside ", fast), simulated(func(t *testing.T) {
				nodes := startCluster(t, 3)
				must(t, nodes[0].Transfer(patient(t), 1))
				time.Sleep(time.Minute) // the writes of the start end
				for _, n := range nodes[fast:] {
					defer crawl(n)()
					time.Sleep(3 * time.Second) // their syncs end at different times
				}
				for second := range 50 {
					go nodes[0].Propose(t.Context(), []byte("x"))
					time.Sleep(time.Second)
					for i, n := range nodes {
						got, alone := n.Status().Condition, fast > 0 && i >= fast
						if slow := got == health.Slow; slow && !alone || !slow && alone && second >= 20 {
							t.Fatalf("node %d is %q after %d s", i+1, got, second)
						}
					}
				}
			}))
		}
	}
}

func TestADeadVoterMovesTheLeadershipOfAFullClusterOnce(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startLists(t, 200, 200, 200, 200, 200)
		nodes[4].stop()
		time.Sleep(10 * time.Second)
		before, _ := nodes[2].Figures()
		if leader, _ := nodes[0].Figures(); leader.UnheardVoters != 1 || before.UnheardVoters != 0 {
			t.Errorf("the leader misses %d voters, and a follower %d", leader.UnheardVoters, before.UnheardVoters)
		}
		crowd(nodes[2])
		crowd(nodes[3])
		time.Sleep(time.Minute)
		after, _ := nodes[2].Figures()
		if changes, failures := after.Leaders-before.Leaders, after.LeaderFailures-before.LeaderFailures; changes != 1 || failures != 1 {
			t.Errorf("a third node counts %d changes and %d failures", changes, failures)
		}
	})
}

func TestALoopThatWaitsForACheckpointIsStuckOnlyIfThatStalls(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.options.CheckpointBytes = 4096
		must(t, n.startWithOptions())
		time.Sleep(time.Minute)
		defer volumeOf(n.options.Dir).Hang(testbed.Transactions)()
		for range 2 {
			_, err := n.List().Append(patient(t), [][]byte{make([]byte, 10_000)})
			must(t, err)
		}
		for _, want := range []Condition{health.Busy, health.Stuck} {
			time.Sleep(13 * time.Second)
			if f, _ := n.Figures(); f.Condition != want || f.Leads || f.Leader != 0 || f.Length != 2 {
				t.Errorf("%q, want %q; leads %t, leader %d, length %d", f.Condition, want, f.Leads, f.Leader, f.Length)
			}
		}
	})
}

// That checkpoint begins in the last turn.
func TestAHangOfTheCheckpointAtTheStartOfASleepShows(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, leader := startSleepers(t)
		sick := nodes[(leader+1)%3]
		time.Sleep(time.Minute)
		defer volumeOf(sick.Engine.options.Dir).Hang(testbed.Transactions)()
		for range 20 {
			propose(t, nodes[leader], strings.Repeat("x", 4_000))
		}
		time.Sleep(25 * time.Second)
		if got := sick.Status().Condition; got != health.DiskStalled {
			t.Errorf("the condition is %q", got)
		}
	})
}
