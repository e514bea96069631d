package engine

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testbed"
	"paxos/storage"
)

// snapshotOf copies the folder of a stopped node, and returns a function that puts the copy back.
func snapshotOf(t *testing.T, dir string) (putBack func()) {
	kept := filepath.Join(t.TempDir(), "snapshot")
	must(t, os.CopyFS(kept, os.DirFS(dir)))
	return func() {
		must(t, os.RemoveAll(dir))
		must(t, os.CopyFS(dir, os.DirFS(kept)))
	}
}

// growAfterSnapshot is grow, with a snapshot of the founder from before the growth.
func growAfterSnapshot(t *testing.T) (nodes []*testNode, putBack func()) {
	nodes = newNodes(t, 3)
	founder := nodes[0]
	founder.options.Peers = nil
	founder.start()
	founder.awaitFounding()
	founder.stop()
	putBack = snapshotOf(t, founder.options.Dir)
	growWith(t, nodes)
	time.Sleep(2 * time.Second) // for the reports of its progress
	return nodes, putBack
}

// rejoin replaces the store of a node by an empty one, under a new id.
func (n *testNode) rejoin(at *testNode) {
	must(n.t, at.ForceRemoveMember(patient(n.t), n.ID()))
	wipe(n.t, []*testNode{n})
	must(n.t, at.AddMember(patient(n.t), n.options.Self))
	n.options.Init = false
	n.options.Join = true
	n.options.Peers = at.options.Peers
	n.start()
	eventually(n.t, "it votes again", func() bool { st := n.Status(); return st.Self.Voter && !st.Changing })
}

// wantOutdated starts a node, which must end as an older copy, for good.
func (n *testNode) wantOutdated() {
	n.t.Helper()
	if n.tryStart() == nil {
		eventually(n.t, "the copy stops", func() bool { return n.Err() != nil })
	}
	if err := n.tryStart(); !errors.Is(err, storage.ErrOutdated) {
		n.t.Errorf("the next start: %v", err)
	}
}

func TestACopyFromBeforeTheGrowthStops(t *testing.T) {
	t.Parallel()
	for name, forget := range map[string]bool{"its peers have seen more": false, "they have lost their sightings": true} {
		t.Run(name, simulated(func(t *testing.T) {
			nodes, putBack := growAfterSnapshot(t)
			stopAll(nodes)
			for _, n := range nodes[1:] {
				if forget {
					must(t, os.Remove(filepath.Join(n.options.Dir, datadir.Sightings)))
				}
				n.start()
			}
			putBack()
			nodes[0].wantOutdated()
			agree(t, nodes[1:], 1)
		}))
	}
}

func TestTheCopyOfAFormerMemberServesNothing(t *testing.T) {
	t.Parallel()
	for name, replaced := range map[string]bool{"its successor is dialled": true, "only its cluster file has the others": false} {
		t.Run(name, simulated(func(t *testing.T) {
			nodes, putBack := growAfterSnapshot(t)
			founder := nodes[0]
			if replaced {
				founder.rejoin(nodes[1])
				founder.options.Peers = []string{founder.options.Self}
			} else {
				must(t, nodes[1].ForceRemoveMember(patient(t), 1))
				founder.options.Peers = nodes[1].options.Peers
			}
			stopAll(nodes)
			putBack()
			founder.start()
			time.Sleep(10 * time.Second) // its first requests fail
			for _, n := range nodes[1:] {
				must(t, os.Remove(filepath.Join(n.options.Dir, datadir.Sightings)))
				n.start()
			}
			eventually(t, "the copy stops", func() bool { return founder.Err() != nil })
			founder.wantOutdated()
			agree(t, nodes[1:], 1)
		}))
	}
}

// The two copies are a majority of their own members, and refuse the id of the only node that has the newest command.
func TestCopiesHearAPeerThatWasRebuiltSince(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		propose(t, nodes[0], "a=1")
		stopAll(nodes)
		putBack := []func(){snapshotOf(t, nodes[0].options.Dir), snapshotOf(t, nodes[1].options.Dir)}
		startAll(nodes)
		nodes[2].rejoin(nodes[0])
		propose(t, nodes[0], "b=2")
		time.Sleep(2 * time.Second)
		stopAll(nodes[:2])
		for i, n := range nodes[:2] {
			putBack[i]()
			_ = n.tryStart() // the meeting may end the start
		}
		if e := nodes[0].Engine; e != nil {
			if _, err := e.Propose(patient(t), []byte("c=3")); err == nil {
				t.Fatal("the copies have replaced a command")
			}
		}
	})
}

// twinNames are the members of two clusters from one manifest.
var twinNames = []string{"n1:5000", "n2:5000", "n3:5000"}

// twinDial resolves twinNames to the own addresses. While swapped is set, the last name leads to the other cluster.
func twinDial(t *testing.T, own, other []string, swapped *atomic.Bool) func(context.Context, string) (net.Conn, error) {
	network := testbed.NetworkOf(t)
	return func(ctx context.Context, name string) (net.Conn, error) {
		i := slices.Index(twinNames, name)
		if i == 2 && swapped.Load() {
			return network.DialContext(ctx, "tcp", other[i])
		}
		return network.DialContext(ctx, "tcp", own[i])
	}
}

func TestTwoClustersThatSwapAnAddressForAWhileBothRecover(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(t *testing.T, o Options) (*Engine, func() error){
		"nodes": func(t *testing.T, o Options) (*Engine, func() error) {
			e, err := Start(patient(t), o)
			must(t, err)
			return e, e.Stop
		},
		"hosts": func(t *testing.T, o Options) (*Engine, func() error) {
			h, err := StartHost(HostOptions{Dir: o.Dir, Self: o.Self, Listener: o.Listener, Dial: o.Dial})
			must(t, err)
			e, err := h.Start(patient(t), "g", nil, Options{Peers: o.Peers, Init: true})
			must(t, err)
			return e, h.Stop
		},
	} {
		t.Run(name, simulated(func(t *testing.T) {
			var swapped atomic.Bool
			var last [2]*Engine // of each cluster
			var stop [2]func() error
			addresses := [2][]string{freeAddresses(t, 3), freeAddresses(t, 3)}
			dirs := [2]string{t.TempDir(), t.TempDir()}
			run := func(c, i int) {
				e, end := start(t, Options{
					Dir: filepath.Join(dirs[c], twinNames[i][:2]), Self: twinNames[i], Peers: twinNames, Init: true,
					Listener: listen(t, addresses[c][i]), Dial: twinDial(t, addresses[c], addresses[1-c], &swapped),
				})
				t.Cleanup(func() { must(t, end()) })
				last[c], stop[c] = e, end
			}
			for c := range 2 {
				for i := range 3 {
					run(c, i)
				}
				eventually(t, "the cluster has its id", func() bool { return last[c].Founding() != 0 })
				time.Sleep(time.Second)
				must(t, stop[c]())
			}
			swapped.Store(true)
			for c := range 2 {
				run(c, 2)
			}
			time.Sleep(5 * time.Second)
			swapped.Store(false)
			for _, e := range last {
				must(t, e.List().Barrier(patient(t)))
			}
		}))
	}
}

func TestNoClusterIsFoundedBesideAListedPeerWithAnotherList(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		nodes[0].options.Peers = nil // as after a restore
		nodes[0].start()
		propose(t, nodes[0], "a=1")
		nodes[2].options.AutoRebuild = true
		for _, n := range nodes[1:] {
			err := n.tryStart()
			if err == nil {
				eventually(t, "the founder stops", func() bool { return n.Err() != nil })
				err = n.Err()
			}
			if !errors.Is(err, ErrWrongStore) {
				t.Errorf("it ended with %v", err)
			}
		}
		must(t, nodes[0].AddMember(patient(t), nodes[2].options.Self))
		nodes[2].start()
		agree(t, []*testNode{nodes[0], nodes[2]}, 1)
		stopAll([]*testNode{nodes[0], nodes[2]})
		if err := nodes[1].tryStart(); !errors.Is(err, ErrNotVoting) {
			t.Errorf("a start of the unused store while its peers are down: %v", err)
		}
	})
}

// The hosts stay connected for another group, so no connection is refused.
func TestTheCopyOfAGroupsFormerMemberServesNothing(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts := startHosts(t, 2)
		startGroup(t, hosts, "other")
		founder := startGroup(t, hosts[:1], "g")[0]
		eventually(t, "it has a founding id", func() bool { return founder.Founding() != 0 })
		must(t, founder.Stop())
		putBack := snapshotOf(t, founder.Engine.options.Dir)
		founder = startGroup(t, hosts[:1], "g")[0]
		must(t, founder.AddMember(patient(t), hosts[1].options.Self))
		e, err := hosts[1].Start(patient(t), "g", &registers{}, Options{Peers: addressesOf(hosts), Join: true})
		must(t, err)
		eventually(t, "the new node votes", func() bool { st := e.Status(); return st.Self.Voter && !st.Changing })
		must(t, e.ForceRemoveMember(patient(t), 1))
		must(t, founder.Stop())
		putBack()
		founder = startGroup(t, hosts[:1], "g")[0]
		must(t, e.AddMember(patient(t), hosts[0].options.Self))
		eventually(t, "the copy stops", func() bool { return errors.Is(founder.Err(), storage.ErrOutdated) })
	})
}

// The copies are a majority of their own members, and no peer remembers their stores.
func TestCopiesOfRebuiltMembersLearnOfTheirRemoval(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		for _, n := range nodes {
			n.awaitFounding()
		}
		stopAll(nodes)
		putBack := []func(){snapshotOf(t, nodes[0].options.Dir), snapshotOf(t, nodes[1].options.Dir)}
		startAll(nodes)
		for _, n := range nodes[:2] {
			n.rejoin(nodes[2])
		}
		stopAll(nodes)
		must(t, os.RemoveAll(filepath.Join(nodes[2].options.Dir, datadir.Sightings)))
		for i, n := range nodes[:2] {
			putBack[i]()
			n.start()
		}
		propose(t, nodes[0], "a=1")
		nodes[2].start()
		time.Sleep(time.Second)
		if !nodes[0].Status().Removed || !nodes[1].Status().Removed {
			t.Error("a copy still serves")
		}
	})
}

// The lone node of another cluster needs no round trip for a certain answer, so it answers first.
func TestARebuildJoinsItsOwnClusterDespiteAStalePeer(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 10)
		other := startCluster(t, 1)[0]
		propose(t, other, "a=1")
		n := nodes[2]
		n.stop()
		n.garble(datadir.Database)
		n.options.Peers = append(slices.Clone(n.options.Peers), other.options.Self)
		n.wantRebuilt()
	})
}

func TestARebuildThatCouldNotJoinChangesNothing(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, n := stoppedThird(t)
		n.mark(datadir.Outdated)
		n.options.Cluster = "mistyped"
		n.wantNotRebuilt("has another name")
	})
}
