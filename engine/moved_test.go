package engine

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"paxos/internal/discovery"
	"paxos/internal/node"
	"paxos/storage"
)

// moveTo gives stopped nodes new addresses and records
// them in their stores. Running nodes are not informed.
func moveTo(t *testing.T, nodes []*testNode, addresses map[int]string) {
	t.Helper()
	peers := slices.Clone(nodes[0].options.Peers)
	for i, address := range addresses {
		peers[i] = address
	}
	for i, address := range addresses {
		nodes[i].options.Self, nodes[i].options.Peers = address, peers
		must(t, discovery.WriteMoved(nodes[i].options.Dir, address))
	}
}

// knowEach waits until the list has the current address of every node.
func knowEach(t *testing.T, nodes []*testNode) {
	t.Helper()
	eventually(t, "the list has the new addresses", func() bool {
		for _, n := range nodes {
			members := n.Members()
			for i, other := range nodes {
				if members[i].Address != other.options.Self || !members[i].Voter {
					return false
				}
			}
		}
		return true
	})
}

func awaitNoRecord(t *testing.T, n *testNode) {
	t.Helper()
	eventually(t, "the record of the move is removed", func() bool {
		address, err := discovery.ReadMoved(n.options.Dir)
		return err == nil && address == ""
	})
}

func TestAllMembersMoveAndNothingIsLost(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		propose(t, nodes[0], "with all")
		nodes[2].stop() // it lags
		propose(t, nodes[0], "with two")
		nodes[0].stop()
		nodes[1].stop()
		to := freeAddresses(t, 4)
		_, port, _ := net.SplitHostPort(to[1])
		_, named, _ := net.SplitHostPort(to[2])
		moveTo(t, nodes, map[int]string{0: to[0], 1: "[::1]:" + port, 2: "localhost:" + named})
		startAll(nodes)
		propose(t, nodes[2], "elsewhere")
		agree(t, nodes, 3)
		knowEach(t, nodes)
		for i, n := range nodes {
			if n.ID() != NodeID(i+1) {
				t.Errorf("node %d has the id %s", i+1, n.ID())
			}
		}

		// A new member's list begins with the first members, whose addresses no longer work.
		must(t, nodes[0].AddMember(patient(t), to[3]))
		newcomer := &testNode{t: t, machine: &registers{}, options: nodes[0].options}
		newcomer.options.Dir, newcomer.options.Self, newcomer.options.Init, newcomer.options.Join = t.TempDir(), to[3], false, true
		newcomer.start()
		defer newcomer.stop()
		agree(t, append(nodes, newcomer), 3)

		// Once the list has the new addresses, the nodes restart like any others.
		for _, n := range nodes {
			n.stop()
			n.start()
		}
		propose(t, nodes[1], "again")
		agree(t, nodes, 4)
		for _, n := range nodes {
			awaitNoRecord(t, n)
		}
	})
}

func TestSomeMembersMoveAndTheOthersNeedNotKnow(t *testing.T) {
	t.Parallel()
	for count := 1; count <= 2; count++ {
		t.Run(fmt.Sprint(count), simulated(func(t *testing.T) {
			nodes := startCluster(t, 3)
			propose(t, nodes[0], "before")
			to := map[int]string{}
			for i, address := range freeAddresses(t, count) {
				nodes[i].stop()
				to[i] = address
			}
			moveTo(t, nodes, to)
			for i := range to {
				nodes[i].start()
			}
			propose(t, nodes[0], "after")
			agree(t, nodes, 2)
			knowEach(t, nodes)
		}))
	}
}

func TestMembersChangePlaces(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		propose(t, nodes[0], "before")
		stopAll(nodes)
		was := nodes[0].options.Peers
		moveTo(t, nodes, map[int]string{0: was[1], 1: was[2], 2: was[0]})
		startAll(nodes)
		propose(t, nodes[0], "after")
		agree(t, nodes, 2)
		knowEach(t, nodes)
	})
}

// Rule 10: a copy lacks the promises that the member made after the copy was taken.
func TestACopyBesideItsMemberIsNotTakenForIt(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		propose(t, nodes[0], "before")
		nodes[2].stop()
		copied := &testNode{t: t, machine: &registers{}, options: nodes[2].options}
		copied.options.Dir = volumeOf(nodes[2].options.Dir).Copy().Dir()
		nodes[2].start()
		own := nodes[2].options.Self
		eventually(t, "the member is connected again", func() bool { return connectedTo(nodes[:2], own) })
		copied.options.Self = freeAddresses(t, 1)[0]
		must(t, discovery.WriteMoved(copied.options.Dir, copied.options.Self))
		copied.start()
		defer copied.stop()
		for _, n := range nodes[:2] { // both receive the announcement and answer
			announceMove(t, n, copied.options.Self)
		}
		propose(t, nodes[0], "after")
		if !connectedTo(nodes[:2], own) {
			t.Error("the other nodes connected to the copy instead of the member")
		}
	})
}

// announceMove announces to a node that member 3 is at an address.
func announceMove(t *testing.T, to *testNode, address string) {
	t.Helper()
	request := httptest.NewRequest(http.MethodGet, PeerPath+"?"+discovery.Query, nil)
	request.Header.Set(discovery.MovedHeader, fmt.Sprintf("%s 3 %s", to.identity.Cluster, address))
	answer := httptest.NewRecorder()
	if to.PeerHandler().ServeHTTP(answer, request); answer.Code != http.StatusOK {
		t.Fatalf("announce a move: %d %s", answer.Code, answer.Body)
	}
}

// connectedTo reports whether all nodes are connected to member 3 at an address.
func connectedTo(nodes []*testNode, address string) bool {
	for _, n := range nodes {
		if !slices.ContainsFunc(n.Peers(), func(p PeerStatus) bool { return p.ID == 3 && p.Connected && p.Address == address }) {
			return false
		}
	}
	return true
}

// Rule 10: the directory was copied to another machine, where the member continues to vote.
func TestAMemberThatMovedDoesNotStartAtItsOldAddress(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		nodes[2].stop()
		to := freeAddresses(t, 1)[0]
		must(t, discovery.WriteMoved(nodes[2].options.Dir, to))
		if err := nodes[2].tryStart(); !errors.Is(err, storage.ErrForeign) || !strings.Contains(err.Error(), to) {
			t.Errorf("started at its old address: %v", err)
		}
	})
}

func TestAMemberMovesBackFromAnAddressThatDidNotWork(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		nodes[2].stop()
		wrong := freeAddresses(t, 1)[0]
		for _, n := range nodes[:2] {
			eventually(t, "the others use the wrong address", func() bool {
				announceMove(t, n, wrong) // ignored while member 3 seems connected
				return slices.ContainsFunc(n.Peers(), func(p PeerStatus) bool { return p.ID == 3 && p.Address == wrong })
			})
		}
		own := nodes[2].options.Self
		must(t, discovery.WriteMoved(nodes[2].options.Dir, own))
		nodes[2].start()
		eventually(t, "the member is connected again", func() bool { return connectedTo(nodes[:2], own) })
		propose(t, nodes[2], "back")
		awaitNoRecord(t, nodes[2])
	})
}

// The member that was down learns the new addresses from a single peer,
// which cannot confirm without that member that they are current.
func TestAMemberThatWasDownFindsAMemberThatMoved(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		propose(t, nodes[0], "before")
		stopAll(nodes)
		to := freeAddresses(t, 2)
		moveTo(t, nodes, map[int]string{0: to[0], 1: to[1]})
		nodes[0].start()
		nodes[1].start()
		propose(t, nodes[0], "elsewhere")
		eventually(t, "the new addresses are decided", func() bool {
			m := nodes[0].Members()
			return m[0].Address == to[0] && m[1].Address == to[1]
		})
		nodes[1].stop()
		nodes[2].options.Peers = nodes[0].options.Peers
		nodes[2].start()
		propose(t, nodes[0], "after")
		agree(t, []*testNode{nodes[0], nodes[2]}, 3)
	})
}

// The first release answers without an epoch.
func TestMembersThatOnlyAnOldNodeKnowsAreFound(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		propose(t, nodes[0], "before")
		nodes[1].stop()
		answer := fmt.Sprintf(`{"cluster": %d, "certain": false, "members": [{"ID": 1, "Address": "127.0.0.1:8"}, {"ID": 4, "Address": "127.0.0.1:9", "Voter": true}]}`, nodes[0].identity.Cluster)
		old := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) })}
		serve(t, nodes[1].options.Self, old)
		want := []node.Member{{ID: 4, Address: "127.0.0.1:9", Voter: true}}
		if members := nodes[0].members.FindOnce(patient(t)); !slices.Equal(members, want) {
			t.Errorf("found %v, want %v", members, want)
		}
	})
}

func TestARecordOfAnotherStoreOrPlaceDoesNotCount(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		stopAll(nodes)
		must(t, discovery.WriteMoved(nodes[0].options.Dir, "127.0.0.1:9"))
		nodes[0].options.Self = nodes[1].options.Self // not the recorded address
		if err := nodes[0].tryStart(); !errors.Is(err, storage.ErrForeign) {
			t.Errorf("started at another member's address: %v", err)
		}
	})
}
