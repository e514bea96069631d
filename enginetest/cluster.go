package enginetest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"paxos/engine"
	"paxos/internal/lab/testbed"
)

// Cluster is a cluster of engines for the tests of a program. It has short elections, a network
// in memory, and stores in temporary folders. In a bubble of testing/synctest, it runs in simulated time.
// Nodes have the numbers 1, 2, and so on, as in [engine.Engine.ID].
//
// If something does not happen within a minute, the test fails. That includes the machine's
// calls during a Restart and at the end of the test. The methods belong to the test's
// goroutine, but others may use Node, Machine, and the engines.
type Cluster struct {
	t       testing.TB
	machine func() engine.Machine
	network *testbed.Network
	peers   []string

	mu    sync.Mutex
	nodes []*node
}

// node is a node that can be started again on its disk.
type node struct {
	engine  *engine.Engine // nil before the first start
	machine engine.Machine
	volume  *testbed.Volume
	running bool
}

const (
	patience = time.Minute
	// pollEvery is the interval between two looks for a leader.
	pollEvery = 5 * time.Millisecond
	// confirmTimeout is how long a leader may take to reach a majority.
	confirmTimeout = 200 * time.Millisecond
)

var timing = engine.Timing{Heartbeat: 20 * time.Millisecond, ElectionMin: 150 * time.Millisecond, ElectionMax: 250 * time.Millisecond}

// Start starts a cluster of count nodes, which ends with the test. machine returns an
// empty machine; each start of a node calls it. Machines get commands of up to engine.MaxLargeCommand bytes.
func Start(t testing.TB, count int, machine func() engine.Machine) *Cluster {
	t.Helper()
	c := &Cluster{t: t, machine: machine, network: testbed.NewNetwork(0)} // a delay would cost a millisecond in real time
	for i := range count {
		c.peers = append(c.peers, fmt.Sprintf("127.0.0.1:%d", i+1))
		c.nodes = append(c.nodes, &node{volume: c.network.Mount(t, t.TempDir())})
	}
	t.Cleanup(func() {
		for i := range c.nodes {
			c.stopNode(i + 1)
		}
	})
	for i := range count {
		c.start(i + 1)
	}
	return c
}

// Node returns the engine of node i. After a Crash, it is the one that has ended.
func (c *Cluster) Node(i int) *engine.Engine {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[i-1].engine
}

// Machine returns the machine of node i. Read it in a Query or Look of that node.
func (c *Cluster) Machine(i int) engine.Machine {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[i-1].machine
}

// Leader waits until a node leads a majority, and returns its number.
func (c *Cluster) Leader() int {
	c.t.Helper()
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(pollEvery) {
		for i, n := range c.nodes {
			if n.leads() {
				return i + 1
			}
		}
	}
	c.t.Fatalf("no node leads a majority after %v", patience)
	return 0
}

// leads reports whether a node leads. One that was cut off may still believe so.
func (n *node) leads() bool {
	if !n.engine.Leader().Leads {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), confirmTimeout)
	defer cancel()
	return n.engine.List().Barrier(ctx) == nil && n.engine.Leader().Leads
}

// Partition cuts the given nodes off from all others. They still reach each
// other. It replaces an earlier partition.
func (c *Cluster) Partition(nodes ...int) {
	var cut []string
	for i, address := range c.peers {
		if slices.Contains(nodes, i+1) {
			cut = append(cut, address)
		}
	}
	c.network.Partition(cut...)
}

// Heal ends a partition.
func (c *Cluster) Heal() { c.network.Heal() }

// Crash cuts the power of node i: what was not synced to its disk may be lost. It returns
// when the engine has ended, which waits for the machine's current call.
func (c *Cluster) Crash(i int) {
	n := c.nodes[i-1]
	n.volume.CutPower(c.peers[i-1], func() { _ = n.engine.Stop() }) // it can neither save nor send anything
	n.running = false
}

// Restart starts node i again on its disk, with a new machine. A node that runs is stopped first.
func (c *Cluster) Restart(i int) {
	c.t.Helper()
	c.stopNode(i)
	c.start(i)
}

func (c *Cluster) start(i int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	n, machine, most := c.nodes[i-1], c.machine(), engine.MaxLargeCommand
	if machine == nil {
		most = 0 // only machines get large commands
	}
	e, err := engine.Start(ctx, engine.Options{
		Dir: n.volume.Dir(), Self: c.peers[i-1], Peers: c.peers, Init: n.engine == nil,
		Machine: machine, Timing: timing, CommandBytes: most,
	})
	if err != nil {
		c.t.Fatalf("start node %d: %v", i, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	n.engine, n.machine, n.running = e, machine, true
}

// stopNode stops a node that runs. An engine that has ended by itself fails the test.
func (c *Cluster) stopNode(i int) {
	c.t.Helper()
	n := c.nodes[i-1]
	if !n.running {
		return
	}
	n.running = false
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := n.engine.Shutdown(ctx); err != nil {
		c.t.Errorf("node %d: %v", i, err)
	}
}
