package engine

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
)

// loseAtPeers lets the third node acknowledge a command, stops it, and puts the others back to the time before.
func loseAtPeers(t *testing.T, nodes []*testNode, command string, meanwhile func()) {
	first := volumeOf(nodes[0].options.Dir).Copy()
	second := volumeOf(nodes[1].options.Dir).Copy()
	propose(t, nodes[2], command)
	nodes[2].stop()
	meanwhile()
	stopAll(nodes[:2])
	volumeOf(nodes[0].options.Dir).Swap(first)
	volumeOf(nodes[1].options.Dir).Swap(second)
	startAll(nodes[:2])
}

func (n *testNode) wantDeleted() {
	n.t.Helper()
	eventually(n.t, "no old store waits", func() bool { return !rebuilds.HasSpares(n.options.Dir) })
	if keptStores(n) > 0 {
		n.t.Error("the old store is kept")
	}
}

func TestAnEqualCommandIsNotACopy(t *testing.T) {
	t.Parallel()
	for first := range 3 { // the lost command is in a new session, or continues one
		t.Run(fmt.Sprint(first), simulated(func(t *testing.T) {
			nodes := startRebuilding(t, newNodes(t, 3), 10)
			n := nodes[2]
			propose(t, nodes[first], "increment")
			loseAtPeers(t, nodes, "increment", func() { n.garble(datadir.Database) })
			if first > 0 { // another session takes the next id
				propose(t, nodes[0], "increment")
			}
			n.wantRebuilt()
			n.wantKept()
		}))
	}
}

func TestAStoreThatHasBecomeTheOnlyCopyIsKept(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 10)
		n := nodes[2]
		loseAtPeers(t, nodes, "the only copy", func() { n.interruptRebuild() })
		n.wantRebuilt()
		n.wantKept()
	})
}

func TestADurableMachineWithAnotherHistoryIsRefused(t *testing.T) {
	t.Parallel()
	for _, part := range []string{datadir.Identity, datadir.Database} {
		t.Run(part, simulated(func(t *testing.T) {
			nodes := newNodes(t, 3)
			n := nodes[2]
			n.kept = &kept{}
			loseAtPeers(t, startRebuilding(t, nodes, 10), "the only copy", func() { n.garble(part) })
			overwrite(t, nodes[0], 5)
			n.wantNotRebuilt("its data is not known to belong")
		}))
	}
}

func TestAStoreThatItsPeersHaveOutrunIsDeleted(t *testing.T) {
	t.Parallel()
	for _, part := range []string{datadir.Identity, datadir.Database} {
		t.Run(part, simulated(func(t *testing.T) {
			nodes := startRebuilding(t, often(newNodes(t, 3)), 10)
			n := nodes[2]
			n.stop()
			overwrite(t, nodes[0], 3000)
			dropped(t, nodes[0], 1024)
			dropped(t, nodes[1], 1024)
			n.garble(part)
			n.wantRebuilt()
			n.wantDeleted()
		}))
	}
}

func TestAStoreStaysSpareAfterALostAnswerAndALackOfRoom(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		n.mark(datadir.Failed)
		must(t, nodes[0].node.RenewMember(patient(t), n.ID()))
		n.options.ReserveBytes = 64 << 20
		volumeOf(n.options.Dir).Resize(n.options.ReserveBytes)
		n.start()
		eventually(t, "it knows of its removal", n.node.Removed)
		time.Sleep(3 * watchEvery) // for a refusal
		volumeOf(n.options.Dir).Resize(4 * n.options.ReserveBytes)
		time.Sleep(rebuildRemind)
		eventually(t, "the node ends", func() bool { return errors.Is(n.Err(), ErrDamaged) })
		n.wantRebuilt()
		n.wantDeleted()
	})
}

func TestTheMarkOfAnEarlierStoreDoesNotKeepALaterOne(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, n := stoppedThird(t)
		must(t, datadir.Displaced.Set(n.options.Dir, 7))
		n.garble(datadir.Identity)
		n.wantRebuilt()
		n.wantDeleted()
	})
}

func TestTheMarkerOfARestoreUnderRelease04BlocksNoRebuild(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		n := nodes[2]
		n.kept = &kept{}
		startRebuilding(t, nodes, 10) // the peers have no image
		n.stop()
		must(t, os.WriteFile(filepath.Join(n.options.Dir, datadir.Restored), nil, 0o644))
		n.start()
		n.stop()
		n.kept = &kept{}
		n.garble(datadir.Database)
		n.wantRebuilt()
		agree(t, nodes, 10)
	})
}

func TestAStoreThatThePeersCannotCompareIsKept(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		n.interruptRebuild()
		for _, peer := range nodes[:2] {
			peer.stop()
			peer.options.Mount = true
			peer.start()
			serve(t, peer.options.Self, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				const help = "Paxos-Help" // release 0.4 does not know these requests
				r.Header.Set(help, strings.NewReplacer("sums", "x", "sessions", "x").Replace(r.Header.Get(help)))
				peer.PeerHandler().ServeHTTP(w, r)
			})})
		}
		n.wantRebuilt()
		n.wantKept()
	})
}

func TestAnotherClusterAtTheAddressOnlyDelaysARebuild(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		other := newNodes(t, 1)[0]
		other.options.Self = n.options.Self
		other.options.Peers = []string{n.options.Self}
		other.start()
		n.options.Mount = true // its port is taken
		n.garble(datadir.Identity)
		if err := n.startUntil("another cluster"); !errors.Is(err, context.Canceled) {
			t.Errorf("it does not wait: %v", err)
		}
		other.stop()
		n.options.Mount = false
		must(t, nodes[0].node.RenewMember(patient(t), n.ID())) // as if only the answer had been lost
		n.wantRebuilt()
		n.wantDeleted()
	})
}

func TestAGroupLeavesRoomForTheOtherRebuildsOfItsHost(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const size = 1 << 30
		hosts := startHosts(t, 3)
		o := Options{AutoRebuild: true, Peers: addressesOf(hosts), ReserveBytes: size / 2}
		nodes := startGroupWith(t, hosts, "g", o)
		propose(t, nodes[0], "x")
		agree(t, nodes, 1)
		h := hosts[2]
		dir := nodes[2].Engine.options.Dir
		must(t, errors.Join(nodes[2].Stop(), os.RemoveAll(dir)))
		volumeOf(dir).Resize(size)
		other := h.claims.New(dir + "2")
		must(t, other.Set(size/2, rebuilds.Reserve{}))
		if _, err := h.Start(patient(t), "g", &registers{}, o); !errors.Is(err, rebuilds.ErrNoRoom) {
			t.Fatal(err)
		}
		other.Release()
		_, err := h.Start(patient(t), "g", &registers{}, o)
		must(t, err)
	})
}

func TestAStoreThatMustBeKeptNeedsRoomForTwo(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, n := stoppedThird(t)
		n.mark(datadir.Outdated)
		volumeOf(n.options.Dir).Resize(64 << 20)
		n.leaveFree(64 << 10)
		n.wantNotRebuilt("no space for a new store")
	})
}

func TestTheDurableMachineOfAMismatchedStoreIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, n := stoppedThird(t)
		n.mark(datadir.Mismatched)
		n.options.Machine = &kept{position: 10}
		n.wantNotRebuilt("its data is not known to belong")
	})
}

func TestAStoreThatFailsUnderLoadIsDeleted(t *testing.T) {
	t.Parallel()
	for i := range 3 { // one is the leader
		t.Run(fmt.Sprint(i), simulated(func(t *testing.T) {
			nodes := startRebuilding(t, often(newNodes(t, 3)), 10)
			n := nodes[i]
			var load sync.WaitGroup
			defer load.Wait()
			load.Go(func() { overwrite(t, nodes[(i+1)%3], 1500) })
			time.Sleep(100 * time.Millisecond)
			n.crash()
			n.garble(datadir.Database)
			n.wantRebuilt()
			n.wantDeleted()
		}))
	}
}
