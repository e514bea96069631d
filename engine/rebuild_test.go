package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/internal/folder/rebuilds"
	"paxos/storage"
)

// startRebuilding starts nodes with AutoRebuild, which apply count commands and save their founding id.
func startRebuilding(t *testing.T, nodes []*testNode, count int) []*testNode {
	for _, n := range nodes {
		n.options.AutoRebuild = true
		n.start()
	}
	overwrite(t, nodes[0], count)
	agree(t, nodes, uint64(count))
	for _, n := range nodes {
		n.awaitFounding()
	}
	return nodes
}

func (n *testNode) awaitFounding() {
	eventually(n.t, "the store has its founding id", func() bool { return storage.ReadFounding(n.options.Dir, storage.Identity{}) != 0 })
}

func (n *testNode) garble(name string) {
	must(n.t, os.WriteFile(filepath.Join(n.options.Dir, name), []byte("garbled"), 0o644))
}

// mark marks the store of a stopped node.
func (n *testNode) mark(s datadir.State) {
	dir := n.options.Dir
	if name := map[datadir.State]string{datadir.Outdated: datadir.OutdatedFile, datadir.Diverged: datadir.DivergedFile}[s]; name != "" {
		text, err := os.ReadFile(filepath.Join(dir, datadir.Identity))
		must(n.t, errors.Join(err, os.WriteFile(filepath.Join(dir, name), text, 0o644)))
		return
	}
	id, err := storage.ReadIdentity(dir)
	must(n.t, errors.Join(err, s.Set(dir, id.Store)))
}

// leaveFree makes the store of a stopped node fill its volume, except for some bytes.
func (n *testNode) leaveFree(bytes int64) {
	space, err := volumeOf(n.options.Dir).StatVolume(n.options.Dir)
	must(n.t, err)
	must(n.t, os.WriteFile(filepath.Join(n.options.Dir, datadir.Log, "filler"), longCommand(0, int(space.Free-bytes)), 0o644))
}

// wantRebuilt starts a node, which must come to vote under a new id.
func (n *testNode) wantRebuilt() {
	n.t.Helper()
	began := time.Now().Add(-time.Millisecond)
	n.start()
	eventually(n.t, "the node votes", func() bool {
		must(n.t, n.Err())
		st := n.Status()
		return st.Self.Voter && !st.Changing
	})
	if i := n.Status().Integrity; n.ID() <= 3 || i.Repairs == 0 || i.RebuiltAt.Before(began) {
		n.t.Errorf("node %d reports %+v", n.ID(), i)
	}
	n.awaitFounding()
}

// cancelAt cancels a context at a log line.
type cancelAt struct {
	text   string
	cancel func()
}

func (c cancelAt) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(c.text)) {
		c.cancel()
	}
	return len(line), nil
}

// startUntil calls Start, and cancels it at a log line.
func (n *testNode) startUntil(text string) error {
	ctx, cancel := context.WithCancel(patient(n.t))
	defer cancel()
	o := n.options
	o.Log = hclog.New(&hclog.LoggerOptions{Output: cancelAt{text, cancel}})
	e, err := Start(ctx, o)
	if err == nil {
		n.t.Fatalf("node %d has started: %v", e.ID(), e.Stop())
	}
	return err
}

// wantNotRebuilt checks that a start waits or fails for a reason, and leaves the folder as it is.
func (n *testNode) wantNotRebuilt(reason string) {
	n.t.Helper()
	state := func() string { return fmt.Sprint(datadir.HasStore(n.options.Dir), rebuilds.Times(n.options.Dir)) }
	before := state()
	if err := n.startUntil(reason); !strings.Contains(err.Error(), reason) || state() != before {
		n.t.Errorf("%v, want %q; the folder had %s, and has %s", err, reason, before, state())
	}
}

func keptStores(n *testNode) int {
	kept, _ := filepath.Glob(filepath.Join(n.options.Dir, datadir.BeforePrefix+"*"))
	return len(kept)
}

func TestEachUnusableStoreIsRebuiltUpToTheLimit(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, often(newNodes(t, 3)), 3000)
		n := nodes[2]
		remove := func(name string) { must(t, os.RemoveAll(filepath.Join(n.options.Dir, name))) }
		for i, harm := range []func(){
			func() { remove(".") }, // and Init is still set
			func() { n.garble(datadir.Database) },
			func() { n.garble(datadir.Identity) },
			func() { remove(datadir.Log) },
			func() { n.mark(datadir.Outdated) },
		} {
			n.stop()
			harm()
			n.wantRebuilt()
			propose(t, n, "x")
			agree(t, nodes, uint64(3001+i))
		}
		eventually(t, "only the older copy is kept", func() bool { return !rebuilds.HasSpares(n.options.Dir) && keptStores(n) == 1 })
		n.stop()
		n.garble(datadir.Database)
		n.wantNotRebuilt("replace the disk")
	})
}

func TestARebuildWaitsForAMajorityAndFoundsNothing(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 10)
		nodes[1].stop()
		wipe(t, nodes[2:])
		n := nodes[2]
		n.wantNotRebuilt("reaches no majority")
		nodes[0].stop()
		n.wantNotRebuilt("refused") // although Init is set, and no peer answers
		startAll(nodes[:2])
		n.wantRebuilt()
		agree(t, nodes, 10)
	})
}

func TestTheLastGoodCopyIsNotGivenUp(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 1100)
		stopAll(nodes)
		for _, n := range nodes[:2] {
			flipAll(t, n, format.BucketChunks)
			n.options.Machine = nil // so nothing else reads the chunk
			n.options.ScrubInterval = -1
			must(t, n.startWithOptions())
		}
		must(t, nodes[0].Read(patient(t)))
		nodes[2].garble(datadir.Identity)
		nodes[2].wantNotRebuilt("its own copy is not whole")
	})
}

func TestTheStoreOfAnotherFoundingIsNeverDeleted(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 10)
		n := nodes[2]
		n.stop()
		wipe(t, nodes[:2])
		startRebuilding(t, nodes[:2], 1)
		n.garble(datadir.Database)
		n.wantNotRebuilt("belongs to another cluster")
		n.garble(datadir.Identity)
		n.wantNotRebuilt("belongs to another cluster")
		n.garble(datadir.Founding) // nothing tells any more
		n.wantRebuilt()
		if keptStores(n) != 1 {
			t.Error("the store is not kept")
		}
	})
}

func TestOnlyTheNodeAtAMembersAddressIsRebuilt(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 10)
		n := nodes[2]
		double := &testNode{t: t, options: n.options}
		double.options.Dir = t.TempDir()
		double.wantNotRebuilt("another node runs at")

		n.stop()
		n.garble(datadir.Database)
		double.options = nodes[1].options
		double.options.Dir = n.options.Dir
		double.options.Mount = true
		double.wantNotRebuilt("name the right folder")

		repair := filepath.Join(n.options.Dir, datadir.Repair)
		must(t, os.MkdirAll(filepath.Join(repair, datadir.PlanName), 0o755))
		must(t, os.MkdirAll(filepath.Join(repair, datadir.StagedName, datadir.Identity), 0o755))
		n.wantNotRebuilt("an interrupted repair")
		must(t, os.RemoveAll(repair))

		must(t, nodes[0].RemoveMember(patient(t), 3))
		n.wantNotRebuilt("has no member at")
		n.wantNotRebuilt("correct the cluster file") // a node without a store cannot tell its cluster from another one
	})
}

func TestARunningNodeEndsForItsRebuild(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 1100)
		n := nodes[2]
		n.stop()
		snapshot := volumeOf(n.options.Dir).Copy()
		endsAndIsRebuilt := func() {
			eventually(t, "the node ends", func() bool { return errors.Is(n.Err(), ErrDamaged) })
			n.wantRebuilt()
			agree(t, nodes, 1100)
		}

		// It has failed, but opens, and the others need its vote.
		nodes[1].stop()
		n.mark(datadir.Failed)
		n.start()
		must(t, n.Read(patient(t)))
		nodes[1].start()
		endsAndIsRebuilt()

		// The volume is put back to a time before that rebuild.
		n.stop()
		volumeOf(n.options.Dir).Swap(snapshot)
		n.start()
		endsAndIsRebuilt()
		n.wantKept()
	})
}

func TestAWipedNodeThatInitHasFormattedIsRebuilt(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 10)
		stopAll(nodes[:2])
		wipe(t, nodes[2:])
		n := nodes[2]
		n.start()
		startAll(nodes[:2])
		eventually(t, "the node is stopped", func() bool { return errors.Is(n.Err(), ErrNotVoting) })
		n.wantRebuilt()
		agree(t, nodes, 10)
	})
}

func TestADurableMachineOutlivesAnInterruptedRebuildButNotAWipe(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := often(newNodes(t, 3))
		n := nodes[2]
		n.kept = &kept{}
		startRebuilding(t, nodes, 3000)
		n.stop()
		propose(t, nodes[0], "x")
		n.garble(datadir.Database)
		if err := n.startUntil("rebuilding the store"); !errors.Is(err, context.Canceled) || datadir.HasStore(n.options.Dir) {
			t.Fatal(err)
		}
		n.wantRebuilt()
		agree(t, nodes, 3001)
		wipe(t, nodes[2:])
		n.wantNotRebuilt("its data is not known to belong")
	})
}

func TestARebuiltMemberKeepsItsKind(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 2), 10)
		for _, kind := range []MemberKind{KindWitness, KindLearner} {
			n := newNodes(t, 1)[0]
			n.options.Peers, n.options.Init, n.options.Join = nodes[0].options.Peers, false, true
			n.options.AutoRebuild, n.options.Witness = true, kind == KindWitness
			added, err := nodes[0].AddMemberAs(patient(t), n.options.Self, kind)
			must(t, err)
			for id := added.ID; ; id++ {
				must(t, n.startWithOptions())
				want := Member{ID: id, Address: added.Address, Kind: kind, Voter: kind == KindWitness}
				eventually(t, fmt.Sprint(want), func() bool {
					st := n.Status()
					return st.Self == want && !st.Changing && !rebuilds.HasSpares(n.options.Dir)
				})
				if n.awaitFounding(); id > added.ID {
					break
				}
				n.stop()
				n.garble(datadir.Database)
			}
		}
		nodes[1].options.Peers = []string{nodes[0].Members()[2].Address} // the witness can only name the others
		nodes[1].stop()                                                  // the only other copy is that of node 1, beside the witness
		nodes[1].garble(datadir.Database)
		nodes[1].wantRebuilt()
		agree(t, nodes, 10)
	})
}

func TestAVolumeNeedsSpaceForOnlyOneStore(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		n := nodes[2]
		volumeOf(n.options.Dir).Resize(64 << 20)
		startRebuilding(t, nodes, 2000)
		n.stop()
		n.garble(datadir.Identity)
		n.leaveFree(64 << 10)
		n.wantRebuilt()
		agree(t, nodes, 2000)
	})
}

// startRebuildingGroup starts group g with AutoRebuild on three hosts, and has it apply one command.
func startRebuildingGroup(t *testing.T) ([]*Host, []*testNode, Options) {
	hosts := startHosts(t, 3)
	o := Options{AutoRebuild: true, Peers: addressesOf(hosts)}
	nodes := startGroupWith(t, hosts, "g", o)
	propose(t, nodes[0], "x")
	agree(t, nodes, 1)
	return hosts, nodes, o
}

func TestAGroupOfAHostIsRebuilt(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts, nodes, o := startRebuildingGroup(t)
		wantSilence(t, nodes)
		n := nodes[2]
		must(t, n.Stop())
		must(t, os.RemoveAll(n.Engine.options.Dir))
		n.machine = &registers{}
		var err error
		n.Engine, err = hosts[2].Start(patient(t), "g", n.machine, o)
		must(t, err)
		votes(t, nodes[0], n.Address())
		agree(t, nodes, 1)
	})
}

// Few recent commands are in the database, and many in the log. The peers may have made a chunk of them since.
func TestARecentCommandOfAStoppedNodeIsRepairedWithoutARebuild(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ before, later int }{{0, 0}, {200, 0}, {1100, 1100}} {
		t.Run(fmt.Sprint(c), simulated(func(t *testing.T) {
			nodes := startCluster(t, 3)
			overwrite(t, nodes[0], c.before)
			propose(t, nodes[0], "the needle")
			agree(t, nodes, uint64(c.before+1))
			n := nodes[2]
			n.stop()
			overwrite(t, nodes[0], c.later)
			files, _ := filepath.Glob(filepath.Join(n.options.Dir, datadir.Log, "*.wal"))
			for _, path := range append(files, filepath.Join(n.options.Dir, datadir.Database)) {
				data, err := os.ReadFile(path)
				must(t, err)
				must(t, os.WriteFile(path, bytes.ReplaceAll(data, []byte("the needle"), []byte("the noodle")), 0o644))
			}
			n.start()
			agree(t, nodes, uint64(c.before+1+c.later))
			if i := n.Status().Integrity; n.ID() != 3 || i.Repairs == 0 {
				t.Errorf("node %d reports %+v", n.ID(), i)
			}
		}))
	}
}

func TestAWipedNodeWithJoinLaterIsRebuiltInTheBackground(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 10)
		wipe(t, nodes[2:])
		nodes[2].options.Init, nodes[2].options.JoinLater = false, true
		nodes[2].wantRebuilt()
		agree(t, nodes, 10)
	})
}
