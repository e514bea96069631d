package engine

import (
	"errors"
	"os"
	"testing"
	"time"
)

// grow starts a cluster of one node, and adds two more.
func grow(t *testing.T) []*testNode {
	t.Helper()
	return growWith(t, newNodes(t, 3))
}

func growWith(t *testing.T, nodes []*testNode) []*testNode {
	t.Helper()
	founder := nodes[0]
	founder.options.Peers = nil
	founder.start()
	propose(t, founder, "a=1")
	for _, n := range nodes[1:] {
		must(t, founder.AddMember(patient(t), n.options.Self))
		n.options.Init = false
		n.options.Join = true
		n.start()
		eventually(t, "the new node votes", func() bool { st := n.Status(); return st.Self.Voter && !st.Changing })
	}
	return nodes
}

// restartEmpty starts a node with Init on an empty folder.
func (n *testNode) restartEmpty() {
	n.t.Helper()
	n.stop()
	must(n.t, os.RemoveAll(n.options.Dir))
	n.start()
}

func TestAFounderThatStartsEmptyStopsForGood(t *testing.T) {
	t.Parallel()
	for name, running := range map[string]int{"beside a majority": 3, "beside one member": 2} {
		t.Run(name, simulated(func(t *testing.T) {
			nodes := grow(t)
			stopAll(nodes[running:])
			founder := nodes[0]
			founder.restartEmpty()
			eventually(t, "the founder stops", func() bool { return founder.Err() != nil })
			if err := founder.Err(); !errors.Is(err, ErrNotVoting) {
				t.Errorf("it ended with %v", err)
			}
			if err := founder.tryStart(); !errors.Is(err, ErrNotVoting) {
				t.Errorf("the next start: %v", err)
			}
			startAll(nodes[running:])
			agree(t, nodes[1:], 1)
		}))
	}
}

// After its removal, no member dials the founder or knows its store, but it is still among their Peers.
func TestARemovedFounderThatStartsEmptyDismissesNoMember(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := grow(t)
		must(t, nodes[1].RemoveMember(patient(t), 1))
		nodes[2].stop()
		nodes[0].restartEmpty()
		propose(t, nodes[0], "b=2")
		if seeds := nodes[1].members.FindOnce(patient(t)); len(seeds) > 0 || nodes[1].Status().Removed {
			t.Errorf("node 2 has the seeds %v; removed: %v", seeds, nodes[1].Status().Removed)
		}
	})
}

func TestAGroupsFounderThatStartsEmptyStops(t *testing.T) {
	t.Parallel()
	for name, shared := range map[string]int{"its host refuses the others": 1, "another group connects the hosts": 3} {
		t.Run(name, simulated(func(t *testing.T) {
			hosts := startHosts(t, 3)
			startGroup(t, hosts[:shared], "other")
			founder := startGroup(t, hosts[:1], "g")[0]
			for _, h := range hosts[1:] {
				must(t, founder.AddMember(patient(t), h.options.Self))
				e, err := h.Start(patient(t), "g", &registers{}, Options{Peers: addressesOf(hosts), Join: true})
				must(t, err)
				eventually(t, "the new node votes", func() bool { st := e.Status(); return st.Self.Voter && !st.Changing })
			}
			must(t, founder.Stop())
			must(t, os.RemoveAll(founder.Engine.options.Dir))
			founder = startGroup(t, hosts[:1], "g")[0]
			eventually(t, "the founder stops", func() bool { return errors.Is(founder.Err(), ErrNotVoting) })
		}))
	}
}

func TestALoneVoterSurvivesBeingAddedToAnotherClusterWithItsName(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 2)
		for _, n := range nodes {
			n.options.Peers = nil
			n.options.Cluster = "twice"
			n.start()
			eventually(t, "it has a founding id", func() bool { return n.Founding() != 0 })
		}
		must(t, nodes[0].AddMember(patient(t), nodes[1].options.Self))
		eventually(t, "it is dialled", func() bool {
			peers := nodes[0].transport.Peers()
			return len(peers) > 0 && peers[0].LastError != ""
		})
		propose(t, nodes[1], "a=1")
	})
}

// wipe stops nodes, and deletes their folders.
func wipe(t *testing.T, nodes []*testNode) {
	stopAll(nodes)
	for _, n := range nodes {
		must(t, os.RemoveAll(n.options.Dir))
	}
}

// shrink starts three nodes, and removes all but the first.
func shrink(t *testing.T) []*testNode {
	nodes := newNodes(t, 3)
	startAll(nodes)
	eventually(t, "it has a founding id", func() bool { return nodes[0].Founding() != 0 })
	must(t, nodes[0].ForceRemoveMember(patient(t), 3))
	must(t, nodes[0].ForceRemoveMember(patient(t), 2))
	return nodes
}

// growAndShrink leaves only the founder of a named cluster. The others are set up to found a cluster of all three.
func growAndShrink(t *testing.T) []*testNode {
	nodes := newNodes(t, 3)
	for _, n := range nodes {
		n.options.Cluster = "shop"
	}
	for _, n := range growWith(t, nodes)[1:] {
		must(t, nodes[0].ForceRemoveMember(patient(t), n.Status().Self.ID))
		n.options.Init = true
		n.options.Join = false
	}
	return nodes
}

// withRebuiltFirst starts three nodes, and adds the first one again, as member 4.
func withRebuiltFirst(t *testing.T) []*testNode {
	nodes := newNodes(t, 3)
	startAll(nodes)
	propose(t, nodes[1], "a=1")
	agree(t, nodes, 1)
	must(t, nodes[1].ForceRemoveMember(patient(t), 1))
	wipe(t, nodes[:1])
	n := nodes[0]
	must(t, nodes[1].AddMember(patient(t), n.options.Self))
	n.options.Init = false
	n.options.Join = true
	n.start()
	eventually(t, "it knows all stores", func() bool { return len(n.node.Bindings()) == 3 && n.Status().Self.Voter && n.Founding() != 0 })
	return nodes
}

func TestAWipedMajorityFoundsNothingBesideAMemberThatRefusesItsConnections(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*testing.T) []*testNode{"rebuilt": withRebuiltFirst, "shrunk": shrink, "grown and shrunk": growAndShrink} {
		t.Run(name, simulated(func(t *testing.T) {
			nodes := change(t)
			wiped := nodes[1:]
			wipe(t, wiped)
			nodes[0].stop()
			for _, n := range wiped {
				// The election still comes before the regular search for the members.
				n.options.Timing = Timing{ElectionMin: time.Second, ElectionMax: 1500 * time.Millisecond}
				n.start()
			}
			time.Sleep(50 * time.Millisecond) // their first requests fail
			nodes[0].start()
			for _, start := range []string{"first", "second"} {
				if _, err := wiped[0].Propose(patient(t), []byte("b=2")); !errors.Is(err, ErrRemoved) && !errors.Is(err, ErrStopped) {
					t.Fatalf("the proposal after the %s start: %v", start, err)
				}
				for _, n := range wiped {
					_ = n.Stop() // with the reason for which it has ended
					err := n.tryStart()
					if errors.Is(err, ErrNotVoting) || errors.Is(err, ErrWrongStore) {
						return // the answer has arrived during the start
					}
					must(t, err)
				}
			}
		}))
	}
}

func TestARebuiltMemberReportsASecondCluster(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := withRebuiltFirst(t)
		survivor := nodes[0]
		survivor.stop()
		wipe(t, nodes[1:])
		startAll(nodes[1:])
		propose(t, nodes[1], "b=2")
		// Until then they ask the survivor for the members, and its answer would stop them.
		eventually(t, "they have founded another cluster", func() bool { return nodes[1].Founding() != 0 && nodes[2].Founding() != 0 })
		survivor.start()
		eventually(t, "it asks for an operator", func() bool { return survivor.node.Status().Integrity.NeedsOperator })
	})
}

func TestTheLastMemberSurvivesFormerOnesThatStartEmpty(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := shrink(t)
		last := nodes[0]
		last.stop()
		wipe(t, nodes[1:])
		startAll(nodes[1:])
		eventually(t, "they have founded another cluster", func() bool { return nodes[1].Founding() != 0 })
		last.start()
		nodes[1].members.FindOnce(patient(t))
		propose(t, last, "a=1")
	})
}
