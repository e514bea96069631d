package engine

import (
	"context"
	"net"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/transport/shared"
	"paxos/internal/transport/sleep"
)

// sleeps reports whether all nodes sleep.
func sleeps(nodes []*testNode) bool {
	return !slices.ContainsFunc(nodes, func(n *testNode) bool { return n.transport.(*shared.Transport).Sleeping() == nil })
}

// awaitSleep waits until a group sleeps, and returns the index of its leader.
func awaitSleep(t *testing.T, nodes []*testNode) (leader int) {
	t.Helper()
	eventually(t, "the group sleeps", func() bool {
		leader = slices.IndexFunc(nodes, func(n *testNode) bool { return n.Leader().Leads })
		return leader >= 0 && sleeps(nodes)
	})
	return leader
}

// wantSilence waits until a group sleeps, and checks that it sends nothing for many election timeouts.
func wantSilence(t *testing.T, nodes []*testNode) {
	t.Helper()
	sent := func() (all uint64) {
		for _, n := range nodes {
			all += n.transport.Stats().SentDatagrams
		}
		return all
	}
	awaitSleep(t, nodes)
	before := sent()
	time.Sleep(30 * time.Second)
	if after := sent(); after != before {
		t.Errorf("the sleeping group has sent %d datagrams", after-before)
	}
}

// relayed is a connection through a relay that may stall: it stays open, but delivers nothing.
type relayed struct {
	net.Conn
	stalled func() bool
}

func (c relayed) Write(p []byte) (int, error) {
	if c.stalled() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func TestASleepingLeaderThatIsCutOffStepsDown(t *testing.T) {
	simulate(t, func(t *testing.T) {
		addresses := freeAddresses(t, 3)
		network := testbed.NetworkOf(t)
		var cut atomic.Value
		var hosts []*Host
		for _, self := range addresses {
			h, err := StartHost(HostOptions{Dir: t.TempDir(), Self: self, Dial: func(ctx context.Context, to string) (net.Conn, error) {
				conn, err := network.Dial(ctx, self, to)
				if err != nil {
					return nil, err
				}
				return relayed{conn, func() bool { return cut.Load() == self || cut.Load() == to }}, nil
			}})
			must(t, err)
			t.Cleanup(func() { _ = h.Stop() })
			hosts = append(hosts, h)
		}
		nodes := startGroup(t, hosts, "g")
		propose(t, nodes[0], "a")
		leader := awaitSleep(t, nodes)
		cut.Store(addresses[leader])
		eventually(t, "it no longer claims to lead", func() bool { return !nodes[leader].Leader().Leads })
	})
}

func TestAGroupSleepsWhileAHostIsDown(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts := startHosts(t, 3)
		nodes := startGroup(t, hosts, "g")
		propose(t, nodes[0], "a")
		must(t, hosts[2].Stop())
		propose(t, nodes[0], "b")
		awaitSleep(t, nodes[:2])
		again, err := StartHost(HostOptions{Dir: hosts[2].options.Dir, Self: hosts[2].options.Self})
		must(t, err)
		defer again.Stop()
		nodes[2].machine = &registers{}
		nodes[2].Engine, err = again.Start(patient(t), "g", nodes[2].machine, Options{Peers: addressesOf(hosts)})
		must(t, err)
		eventually(t, "the node catches up by itself", func() bool { return nodes[2].reader.Next() == 2 })
	})
}

func TestPriorityAppliesInAnIdleGroup(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts := startHosts(t, 3)
		o := Options{Peers: addressesOf(hosts), Init: true, Timing: Timing{ElectionMax: 200 * time.Millisecond}}
		var nodes []*testNode
		for i, h := range hosts {
			if i == 2 {
				propose(t, nodes[0], "a") // another node leads first
				o.Priority = 1
			}
			e, err := h.Start(patient(t), "g", &registers{}, o)
			must(t, err)
			nodes = append(nodes, &testNode{Engine: e})
		}
		eventually(t, "the node with the priority leads", func() bool { return nodes[2].Leader().Leads })
		awaitSleep(t, nodes)
	})
}

// Its clock would stand still, and the time for the hand-over would never come.
func TestALeaderWhoseMachineHangsStaysAwakeAndHandsOver(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startGroup(t, startHosts(t, 2), "g")
		release := make(chan struct{})
		defer close(release)
		nodes[0].machine.before = func([]byte) { <-release }
		must(t, nodes[0].Transfer(patient(t), 1))
		propose(t, nodes[1], "hangs on the leader")
		until := nodes[0].Status().Uptime + 2*sleep.After
		eventually(t, "its clock goes on", func() bool { return nodes[0].Status().Uptime > until })
		eventually(t, "it hands over", func() bool { return nodes[1].Leader().Leads })
	})
}

func TestASleepingNodeReleasesItsCommands(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		hosts := startHosts(t, 2)
		nodes := startGroup(t, hosts, "g")
		must(t, nodes[0].Transfer(patient(t), 1)) // a node that forwards commands keeps further buffers
		propose(t, nodes[0], "first")
		live := func() int64 {
			var m runtime.MemStats
			runtime.GC()
			runtime.GC() // a pool keeps its items for one more collection
			runtime.ReadMemStats(&m)
			return int64(m.HeapAlloc)
		}
		before := live()
		// The newest chunk stays in memory, so the commands end with one.
		for _, count := range []int{1023, 1024, 1024, 1024, 1024} {
			_, err := nodes[0].List().Append(patient(t), slices.Repeat([][]byte{longCommand(0, 1000)}, count))
			must(t, err)
		}
		wantSilence(t, nodes)
		if held := (live() - before) / 2; held >= 3<<19 {
			t.Errorf("each node holds %d bytes of the 5 MB", held)
		}
	})
}
