package engine

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"maps"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
)

// must ends the test if an error is not nil, and eventually if something does not hold in time.
var (
	must       = ensure.NoError
	eventually = ensure.Soon
)

// patient returns a context with a generous timeout for operations that must succeed.
func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// registers is the tests' state machine. Commands overwrite one of a few
// values; the digest shows whether two machines have applied the same sequence.
type registers struct {
	state
	before    func(command []byte) // called by Apply, if set
	snapshots atomic.Int64
	restores  atomic.Int64
	broken    atomic.Bool // makes Snapshot fail
}

type state struct {
	Count  uint64
	Digest uint64
	Values map[byte][]byte
}

var table = crc64.MakeTable(crc64.ISO)

var errBroken = errors.New("broken on purpose")

// Apply returns the number of commands applied so far.
func (r *registers) Apply(command []byte) any {
	if r.before != nil {
		r.before(command)
	}
	if r.Values == nil {
		r.Values = map[byte][]byte{}
	}
	r.Count++
	r.Digest = crc64.Update(r.Digest, table, command)
	if len(command) > 0 {
		r.Values[command[0]] = append([]byte(nil), command...)
	}
	return r.Count
}

// ReplicaChecksum makes all tests with enough commands compare their nodes.
func (r *registers) ReplicaChecksum() uint64 { return r.Digest }

func (r *registers) Snapshot(w io.Writer) error {
	r.snapshots.Add(1)
	if r.broken.Load() {
		return errBroken
	}
	return gob.NewEncoder(w).Encode(r.state)
}

func (r *registers) Restore(from io.Reader) error {
	r.restores.Add(1)
	r.state = state{}
	return gob.NewDecoder(from).Decode(&r.state)
}

// testNode is a node that can be restarted on its directory.
type testNode struct {
	t       *testing.T
	options Options
	*Engine
	machine *registers
	kept    *kept // if set, the machine of each start
}

func (n *testNode) start() {
	n.t.Helper()
	if err := n.tryStart(); err != nil {
		n.t.Fatal(err)
	}
}

func (n *testNode) tryStart() (err error) {
	before := n.machine.before
	n.machine = &registers{before: before}
	n.options.Machine = n.machine
	if n.kept != nil {
		n.machine, n.options.Machine = &n.kept.registers, n.kept
	}
	return n.startWithOptions()
}

// startWithOptions starts the node with the machine in its options.
func (n *testNode) startWithOptions() (err error) {
	n.Engine, err = Start(patient(n.t), n.options)
	return err
}

func (n *testNode) stop() {
	n.t.Helper()
	if err := n.Stop(); err != nil {
		n.t.Errorf("stop node %d: %v", n.ID(), err)
	}
}

func startAll(nodes []*testNode) {
	for _, n := range nodes {
		n.start()
	}
}

func stopAll(nodes []*testNode) {
	for _, n := range nodes {
		n.stop()
	}
}

// newNodes returns nodes that are not started, each with a volume and an address in the simulated network.
func newNodes(t *testing.T, count int) []*testNode {
	t.Helper()
	nodes := nodesAt(t, freeAddresses(t, count))
	for _, n := range nodes {
		testbed.NetworkOf(t).Mount(t, n.options.Dir)
	}
	return nodes
}

// nodesAt returns nodes that are not started.
func nodesAt(t *testing.T, peers []string) (nodes []*testNode) {
	dir := t.TempDir()
	for i, self := range peers {
		n := &testNode{t: t, machine: &registers{}, options: Options{
			Dir: filepath.Join(dir, fmt.Sprint(i+1)), Self: self, Peers: peers, Init: true,
		}}
		n.stopAtEnd()
		nodes = append(nodes, n)
	}
	return nodes
}

// stopAtEnd stops the engine that the node has when the test ends.
func (n *testNode) stopAtEnd() {
	n.t.Cleanup(func() {
		if n.Engine != nil {
			_ = n.Stop()
		}
	})
}

// unknown proposes a command that gets no result, and returns the error.
func unknown(t *testing.T, n *testNode, command string) error {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := n.Propose(ctx, []byte(command))
	return err
}

func startCluster(t *testing.T, count int) []*testNode {
	t.Helper()
	nodes := newNodes(t, count)
	startAll(nodes)
	return nodes
}

func propose(t *testing.T, n *testNode, command string) uint64 {
	t.Helper()
	result, err := n.Propose(patient(t), []byte(command))
	if err != nil {
		t.Fatalf("propose %.20q at node %d: %v", command, n.ID(), err)
	}
	return result.(uint64)
}

// look returns a linearizable copy of a node's state.
func look(t *testing.T, n *testNode) (s state) {
	t.Helper()
	err := n.Query(patient(t), func() {
		s = n.machine.state
		s.Values = maps.Clone(s.Values)
	})
	if err != nil {
		t.Fatalf("query node %d: %v", n.ID(), err)
	}
	return s
}

// agree checks that all nodes have applied the same count commands.
func agree(t *testing.T, nodes []*testNode, count uint64) {
	t.Helper()
	first := look(t, nodes[0])
	if first.Count != count {
		t.Errorf("node %d has applied %d commands, want %d", nodes[0].ID(), first.Count, count)
	}
	for _, n := range nodes[1:] {
		if s := look(t, n); s.Count != first.Count || s.Digest != first.Digest {
			t.Errorf("node %d has %d commands with digest %x, node %d has %d with %x",
				n.ID(), s.Count, s.Digest, nodes[0].ID(), first.Count, first.Digest)
		}
	}
}

// unreadable is a machine whose Restore fails.
type unreadable struct{}

func (unreadable) Apply([]byte) any         { return nil }
func (unreadable) Snapshot(io.Writer) error { return nil }
func (unreadable) Restore(io.Reader) error  { return errBroken }
