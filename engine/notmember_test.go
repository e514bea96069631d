package engine

import (
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"paxos/protocol"
	"paxos/storage"
)

// withoutFounders creates a store without the first members, as
// an interrupted start of an earlier version could leave it.
func withoutFounders(t *testing.T, n *testNode, cluster protocol.ClusterID, id NodeID) {
	t.Helper()
	s, _, err := storage.Open(storage.Options{
		Dir: n.options.Dir, Init: true, Want: storage.Identity{Cluster: cluster, Role: protocol.RoleServer, ID: id},
	})
	if err == nil {
		err = s.Close(nil)
	}
	must(t, err)
}

// Rules 4 and 13: a node that joins uses its peers only to ask for the members. If it took them
// for the founders, one of them would be a majority, and an acknowledged command could be lost.
func TestANodeNeverTakesItsPeersForTheFounders(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 4)
		first, added := nodes[:3], nodes[3]
		for _, n := range nodes {
			n.options.Peers = n.options.Peers[:3]
		}
		startAll(first)
		must(t, first[0].AddMember(patient(t), added.options.Self))
		withoutFounders(t, added, first[0].Status().Cluster, 4)
		added.options.Peers = added.options.Peers[:1]
		for _, join := range []bool{true, false} {
			added.options.Init, added.options.Join = !join, join
			if err := added.tryStart(); !errors.Is(err, storage.ErrNotFormatted) {
				t.Fatalf("join %v: a store that does not know its founders: %v, want %v", join, err, storage.ErrNotFormatted)
			}
		}
		must(t, os.RemoveAll(added.options.Dir)) // the remedy in the error
		added.options.Init, added.options.Join = false, true
		added.start()
		if got, want := added.Status().First, first[0].Status().First; !slices.Equal(got, want) {
			t.Errorf("founders %v, want %v", got, want)
		}
	})
}

// Peers may be omitted once there is a store. A founder must not conclude that it is alone.
func TestAFounderIsNotAloneBecauseItsPeersAreLeftOut(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 3)[0]
		withoutFounders(t, n, 7, 1)
		n.options.Peers = nil
		if err := n.tryStart(); !errors.Is(err, storage.ErrNotFormatted) {
			t.Errorf("a store that does not know its founders: %v, want %v", err, storage.ErrNotFormatted)
		}
	})
}

// Rule 10: a voting member has made promises, which only its store records.
func TestAMemberThatVotesDoesNotJoinWithoutItsStore(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		startAll(nodes)
		propose(t, nodes[0], "a")
		nodes[2].stop()
		must(t, os.RemoveAll(nodes[2].options.Dir))
		nodes[2].options.Init, nodes[2].options.Join = false, true
		if err := nodes[2].tryStart(); !errors.Is(err, storage.ErrNotFormatted) || !strings.Contains(err.Error(), "already votes") {
			t.Errorf("voter without its store: %v, want %v", err, storage.ErrNotFormatted)
		}
		if _, err := storage.ReadIdentity(nodes[2].options.Dir); !errors.Is(err, storage.ErrNotFormatted) {
			t.Errorf("a store was created: %v", err)
		}
	})
}

// Rule 10: two processes must not act as one member. The others could
// not tell them apart, because both have the store that the others know.
func TestAStoreIsRefusedInThePlaceOfAnotherMember(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		propose(t, nodes[0], "a")
		stopAll(nodes[:2])
		copied := &testNode{t: t, machine: &registers{}, options: nodes[1].options}
		copied.options.Dir = nodes[0].options.Dir
		for _, init := range []bool{true, false} {
			if copied.options.Init = init; !errors.Is(copied.tryStart(), storage.ErrForeign) {
				t.Fatalf("init %v: the store of node 1 was taken at the address of node 2", init)
			}
		}
		// The member's own address is accepted under another host name.
		_, port, err := net.SplitHostPort(nodes[0].options.Self)
		must(t, err)
		nodes[0].options.Self = net.JoinHostPort("localhost", port)
		nodes[0].start()
		propose(t, nodes[0], "b")
	})
}

func TestWhatHelpsIsSaidOnlyWhereItDoes(t *testing.T) {
	n := nodesAt(t, realAddresses(t, 1))[0] // the error is that of the kernel
	taken, err := net.Listen("tcp", n.options.Self)
	must(t, err)
	defer taken.Close()
	if _, err := Start(patient(t), n.options); err == nil || !strings.Contains(err.Error(), "another process") {
		t.Errorf("port in use: %v", err)
	}
	if hint := listenHint(&net.DNSError{Err: "no such host", Name: "n1"}); hint != "" {
		t.Errorf("hint for an unknown host: %q, want none", hint)
	}
}
