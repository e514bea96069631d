// Copy this file into your own module; docs/start/crash-tests.md has the steps.

package crashtest

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"paxos/acceptor"
	"paxos/client"
	"paxos/learner"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv"
	"paxos/vfs"
)

var errPower = errors.New("the power is cut")

// Three nodes append 20 values, until the power of all fails at the nth write. They then start from what the disk has kept.
func TestAcknowledgedValuesSurviveAPowerCutAtEveryWrite(t *testing.T) {
	var values []string
	for i := range 20 {
		values = append(values, fmt.Sprint(i))
	}
	for _, target := range []string{"files", "database"} {
		atRisk := 0 // the most values that were acknowledged before a cut
		for n := 1; ; n++ {
			files, database := vfs.NewMem(uint64(n)), kv.NewMemory() // the seed selects what a crash keeps
			o := storage.Options{FS: files, OpenDB: database.Open, Init: true}
			if target == "files" {
				o.FS = vfs.NewFaulty(files, vfs.Fault{Kinds: vfs.OpChange, N: n, Forever: true, Err: errPower})
			} else {
				o.OpenDB = kv.NewFaulty(database.Open, kv.Fault{Kinds: kv.OpChange, N: n, Err: errPower}).Open
			}
			acked, _, err := run(o, 1, values)
			if err == nil && atRisk >= len(values)/2 { // the run has fewer than n writes
				t.Logf("cut the power at each of %d writes to the %s", n-1, target)
				break
			}
			if !errors.Is(err, errPower) {
				t.Fatalf("write %d to the %s: want the power cut, got %v", n, target, err)
			}
			atRisk = max(atRisk, acked)

			// Only an early cut can have interrupted the formatting of a store.
			o = storage.Options{FS: files.Crash(), OpenDB: database.Crash().Open, Init: acked == 0}
			_, got, err := run(o, 2, []string{"end"})
			if err != nil {
				t.Fatalf("after a cut at write %d to the %s: %v", n, target, err)
			}
			// The value that was in flight may be in the list, or not.
			if kept := got[:len(got)-1]; !slices.Equal(kept, values[:acked]) && !slices.Equal(kept, values[:min(acked+1, len(values))]) {
				t.Fatalf("after a cut at write %d to the %s: %v were acknowledged, but the list has %v", n, target, values[:acked], kept)
			}
		}
	}
}

var peers = []protocol.Peer{{Role: protocol.RoleServer, ID: 1}, {Role: protocol.RoleServer, ID: 2}, {Role: protocol.RoleServer, ID: 3}}

// run starts the nodes, and appends one value after the other, in simulated time. It returns how many were
// acknowledged, and the list once all nodes have the same. life must differ for each start on a disk (rule 3).
func run(o storage.Options, life byte, values []string) (acked int, agreed []string, err error) {
	var nodes []*node
	for _, self := range peers {
		n, err := open(o, self, life)
		if err != nil {
			return 0, nil, fmt.Errorf("start node %d: %w", self.ID, err)
		}
		nodes = append(nodes, n)
	}
	writer, home := client.New(client.Config{Nonce: protocol.Nonce{life}}), nodes[0]
	home.cores = append(home.cores, writer)

	for now := protocol.Time(0); now.Sub(0) < time.Minute; now = now.Add(5 * time.Millisecond) {
		if acked < len(values) && writer.Outstanding() == 0 {
			writer.Offer([]byte(values[acked]))
		}
		writer.Tick(now, &home.out)
		writer.Flush(now, &home.out)
		for _, n := range nodes {
			sends, err := n.turn(now)
			if acked = int(writer.Acked()); err != nil {
				return acked, nil, err
			}
			for _, s := range sends {
				for _, to := range nodes {
					if s.Only == (protocol.Peer{}) || s.Only == to.self.Peer {
						to.inbox = append(to.inbox, protocol.AppendMessage(nil, 1, n.self, s.Msg))
					}
				}
			}
		}
		differs := func(n *node) bool { return !slices.Equal(n.values, home.values) }
		if acked == len(values) && slices.Contains(home.values, values[acked-1]) && !slices.ContainsFunc(nodes, differs) {
			return acked, home.values, nil
		}
	}
	return acked, nil, fmt.Errorf("no agreement: the lists are %v, %v and %v", nodes[0].values, nodes[1].values, nodes[2].values)
}

// node is the node of examples/minimal, whose comments explain each step, without its socket and clock.
type node struct {
	self        protocol.Sender
	store       *storage.Store
	checkpoints *storage.Checkpointer
	acceptor    *acceptor.Acceptor
	proposer    *proposer.Proposer
	learner     *learner.Learner
	list        *list.State
	cores       []core
	inbox       [][]byte
	out         protocol.Output
	values      []string // of the list
}

type core interface {
	Step(protocol.Time, protocol.Sender, protocol.Message, *protocol.Output)
}

func open(o storage.Options, self protocol.Peer, life byte) (*node, error) {
	o.Dir = fmt.Sprint("/node-", self.ID)
	o.Want = storage.Identity{Cluster: 1, Role: self.Role, ID: self.ID}
	o.SegmentBytes = 64 << 10
	store, restored, err := storage.Open(o)
	if err != nil {
		return nil, err
	}
	n := &node{self: protocol.Sender{Peer: self, Store: store.Identity().Store}, store: store}
	if n.list, err = restored.List(list.Options{}); err != nil {
		return nil, err
	}
	quorum, _ := protocol.QuorumOf(len(peers)) // 3 is a valid size
	pins := protocol.NewStoreBindings(restored.Pins)
	n.checkpoints = storage.NewCheckpointer(store, n.list, pins)
	n.acceptor, err = acceptor.New(acceptor.Config{Self: n.self, Pins: pins}, restored.Acceptor())
	n.proposer = proposer.New(proposer.Config{Self: n.self, Quorum: quorum, Pins: pins, Incarnation: uint64(life)}, restored.Proposer(), n.list)
	// Without a cache, a learner does not answer a peer that has missed decisions.
	n.learner = learner.New(learner.Config{Self: n.self, Quorum: quorum, Pins: pins, Peers: peers, CacheBytes: 1 << 20}, restored.Applied, nil)
	n.cores = []core{n.acceptor, n.proposer, n.learner, n.checkpoints}
	return n, err
}

// turn handles the inbox and the timers, and returns the messages to send.
func (n *node) turn(now protocol.Time) ([]protocol.Send, error) {
	for _, datagram := range n.inbox {
		from, m, err := protocol.DecodeMessage(1, datagram)
		if err != nil {
			return nil, err
		}
		for _, c := range n.cores {
			c.Step(now, from, m, &n.out)
		}
	}
	n.inbox = nil
	n.proposer.Tick(now, &n.out)
	n.learner.Tick(now, &n.out)

	for _, d := range n.out.Decided {
		var effects protocol.Effects
		n.list.Apply(d.Instance, d.Value, &effects)
		n.acceptor.Learned(d.Instance)
		n.proposer.Applied(now, d.Instance, &effects, &n.out)
	}
	n.out.Decided = nil
	n.proposer.Flush(now, &n.out)

	if n.list.Applied() >= n.acceptor.TrimPoint()+8 { // far more often than Checkpointer.Due, so that cuts hit checkpoints
		if err := n.checkpoints.Write(); err != nil {
			return nil, err
		}
		n.acceptor.Trim(n.list.Applied())
		n.learner.Checkpointed(n.list.Applied())
	}
	if installed, err := n.checkpoints.CatchUp(now, n.learner, &n.out); err != nil {
		return nil, err
	} else if installed {
		n.acceptor.Trim(n.list.Applied())
		n.learner.Advance(n.list.Applied())
		n.proposer.Applied(now, n.list.Applied(), nil, &n.out)
	}

	if err := n.list.View().Read(uint64(len(n.values)), n.store, func(first uint64, _ int, block []byte) error {
		for _, v := range list.Entries(first, block) {
			n.values = append(n.values, string(v))
		}
		return nil
	}); err != nil {
		return nil, err
	}
	return n.store.CommitOutput(&n.out) // syncs the promises and votes before their messages leave (rule 1)
}
