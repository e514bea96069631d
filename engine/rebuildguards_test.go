package engine

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/internal/folder/rebuilds"
	"paxos/storage"
)

// wantKept checks that the only old store of a rebuilt node is left to the operator.
func (n *testNode) wantKept() {
	n.t.Helper()
	eventually(n.t, "no old store waits", func() bool { return !rebuilds.HasSpares(n.options.Dir) })
	if kept := keptStores(n); kept != 1 {
		n.t.Errorf("%d old stores are kept", kept)
	}
}

// stoppedThird returns three nodes with AutoRebuild and ten commands, and the third one, which is stopped.
func stoppedThird(t *testing.T) ([]*testNode, *testNode) {
	nodes := startRebuilding(t, newNodes(t, 3), 10)
	nodes[2].stop()
	return nodes, nodes[2]
}

func TestADivergedStoreIsNotRebuilt(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, n := stoppedThird(t)
		n.mark(datadir.Diverged)
		n.wantNotRebuilt("differs from a majority")
		n.mark(datadir.Failed)
		n.wantNotRebuilt("differs from a majority")
		n.garble(datadir.Identity)
		n.wantNotRebuilt("differs from a majority")
	})
}

func TestAStoreThatIsNotMerelyDamagedIsKept(t *testing.T) {
	t.Parallel()
	for name, harm := range map[string]func(n, peer *testNode){
		"mismatched": func(n, _ *testNode) { n.mark(datadir.Mismatched) },
		"older, without its identity": func(n, _ *testNode) {
			n.mark(datadir.Outdated)
			n.garble(datadir.Identity)
		},
		"of a former member": func(n, peer *testNode) {
			must(n.t, peer.node.RenewMember(patient(n.t), n.ID()))
			n.garble(datadir.Database)
		},
		"wrongly bound": func(n, peer *testNode) {
			id, err := storage.ReadIdentity(n.options.Dir)
			must(n.t, errors.Join(err, os.RemoveAll(n.options.Dir)))
			_, err = storage.Create(storage.Options{Dir: n.options.Dir, Want: id}, storage.Contents{Founding: peer.Founding(), Head: []byte("head")})
			must(n.t, err)
			n.garble(datadir.Database)
		},
	} {
		t.Run(name, simulated(func(t *testing.T) {
			nodes, n := stoppedThird(t)
			volumeOf(n.options.Dir).Resize(spaceMargin) // a spare store would be deleted at once
			harm(n, nodes[0])
			n.wantRebuilt()
			n.wantKept()
		}))
	}
}

func TestADamagedStoreWithTheOnlyCopyOfAValueIsKept(t *testing.T) {
	t.Parallel()
	for _, part := range []string{datadir.Identity, datadir.Database} {
		for _, later := range []int{0, 5, 3000} { // the cluster has no entry in its place, another one, or an image
			t.Run(fmt.Sprint(part, later), simulated(func(t *testing.T) {
				nodes := startRebuilding(t, often(newNodes(t, 3)), 10)
				stopAll(nodes)
				first := volumeOf(nodes[0].options.Dir).Copy()
				second := volumeOf(nodes[1].options.Dir).Copy()
				startAll(nodes)
				propose(t, nodes[2], "the only copy")
				agree(t, nodes, 11)
				stopAll(nodes)
				volumeOf(nodes[0].options.Dir).Swap(first)
				volumeOf(nodes[1].options.Dir).Swap(second)
				startAll(nodes[:2])
				overwrite(t, nodes[0], later)
				nodes[2].garble(part)
				nodes[2].wantRebuilt()
				nodes[2].wantKept()
			}))
		}
	}
}

// interruptRebuild leaves a stopped node without a store, and returns the folder of its old one.
func (n *testNode) interruptRebuild() string {
	n.garble(datadir.Database)
	err := n.startUntil("rebuilding the store")
	spares := rebuilds.Spares(n.options.Dir)
	if len(spares) != 1 {
		n.t.Fatalf("old stores: %q; %v", spares, err)
	}
	return spares[0]
}

func TestNoOldStoreIsDeletedEarly(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		spare := n.interruptRebuild()
		nodes[1].stop()
		volumeOf(n.options.Dir).Resize(spaceMargin)
		if err := n.startUntil("repair new-cluster"); !errors.Is(err, context.Canceled) {
			t.Errorf("the log names no remedy: %v", err)
		}
		if !datadir.HasStore(spare) {
			t.Error("it was deleted without a whole copy")
		}
	})
}

func TestAnOldStoreIsExaminedAgainBeforeItsDeletion(t *testing.T) {
	t.Parallel()
	t.Run("an older copy from release 0.4", simulated(func(t *testing.T) {
		_, n := stoppedThird(t)
		(&testNode{t: t, options: Options{Dir: n.interruptRebuild()}}).mark(datadir.Outdated)
		n.wantRebuilt()
		n.wantKept()
	}))
	t.Run("another founding", simulated(func(t *testing.T) {
		nodes, n := stoppedThird(t)
		n.interruptRebuild()
		wipe(t, nodes[:2])
		startRebuilding(t, nodes[:2], 10)
		n.wantRebuilt()
		n.wantKept()
	}))
}

func TestTheImageOfTheSourceIsChecked(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := often(newNodes(t, 3))
		for _, n := range nodes {
			n.kept = &kept{} // so no start reads the image
			n.options.ScrubInterval = -1
		}
		for _, n := range startRebuilding(t, nodes, 3000) {
			dropped(t, n, 1024) // otherwise it could do without the image
			must(t, n.TakeImage(patient(t)))
		}
		stopAll(nodes)
		for _, n := range nodes[:2] {
			flipAll(t, n, format.BucketImages)
			n.start()
		}
		must(t, nodes[0].Read(patient(t)))
		nodes[2].garble(datadir.Identity)
		nodes[2].wantNotRebuilt("its own copy is not whole")
	})
}

func TestARenewalNeedsAMajorityOfOthers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 2), 10)
		if err := nodes[0].node.RenewMember(patient(t), 2); err == nil || !strings.Contains(err.Error(), "no majority without") {
			t.Errorf("one of two voters was renewed: %v", err)
		}
	})
}

func TestAVolumeWithoutRoomCostsNoMember(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		volume := volumeOf(n.options.Dir)
		intact := volume.Copy()
		must(t, os.RemoveAll(n.options.Dir))
		n.options.ReserveBytes = 64 << 20
		volume.Resize(n.options.ReserveBytes)
		n.wantNotRebuilt("mount the right volume")
		volume.Swap(intact)
		n.start()
		agree(t, nodes, 10)
	})
}

func TestAMemberIsPromotedOnlyWithRoom(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		n := newNodes(t, 1)[0]
		n.options.Peers = nodes[0].options.Peers
		n.options.Init = false
		n.options.Join = true
		n.options.ReserveBytes = 64 << 20
		volumeOf(n.options.Dir).Resize(n.options.ReserveBytes)
		must(t, nodes[0].AddMember(patient(t), n.options.Self))
		n.start()
		time.Sleep(10 * time.Second)
		if n.Status().Self.Voter {
			t.Fatal("it votes on a full volume")
		}
		propose(t, nodes[0], "x")
		volumeOf(n.options.Dir).Resize(4 * n.options.ReserveBytes)
		votes(t, nodes[0], n.Address())
	})
}

func TestAnEmptiedMachineThatWasOnceRestoredIsRebuilt(t *testing.T) {
	t.Parallel()
	for _, resets := range []bool{false, true} {
		t.Run(fmt.Sprint(resets), simulated(func(t *testing.T) {
			nodes := startRebuilding(t, often(newNodes(t, 3)), 3000)
			n := nodes[2]
			n.stop()
			n.kept = &kept{resets: resets}
			n.start()
			n.stop()
			if resets { // its marker stays, so it needs peers that no longer have the first commands in memory
				stopAll(nodes[:2])
				startAll(nodes[:2])
			}
			n.kept = &kept{}
			n.garble(datadir.Database)
			n.wantRebuilt()
			agree(t, nodes, 3000)
		}))
	}
}

func TestARestoredStateGetsNoFirstCommandAfterARebuild(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startRebuilding(t, newNodes(t, 3), 10)[2]
		must(t, n.TakeImage(patient(t))) // its peers have none
		n.stop()
		n.kept = &kept{resets: true}
		n.start()
		n.stop()
		n.garble(datadir.Database)
		err := n.tryStart()
		if err == nil {
			_ = n.Read(patient(t)) // Stop returns the reason
			err = n.Stop()
		}
		if !errors.Is(err, ErrMachine) || n.kept.Count != 10 {
			t.Errorf("the state has %d of 10 commands, and the error is %v", n.kept.Count, err)
		}
	})
}

func TestAHalfMovedStoreIsPutBackEvenWithoutAutoRebuild(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		moving := filepath.Join(n.options.Dir, datadir.Moving)
		must(t, os.MkdirAll(moving, 0o755))
		must(t, os.Rename(filepath.Join(n.options.Dir, datadir.Database), filepath.Join(moving, datadir.Database)))
		n.options.AutoRebuild = false
		n.start()
		agree(t, nodes, 10)
	})
}

func TestTheHandlerOfAStoppedNodeDoesNotBlockItsRebuild(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		var mounted atomic.Pointer[Engine]
		mounted.Store(n.Engine)
		serve(t, n.options.Self, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mounted.Load().PeerHandler().ServeHTTP(w, r)
		})})
		n.options.Mount = true
		n.garble(datadir.Database)
		n.start()
		mounted.Store(n.Engine)
		votes(t, nodes[0], n.Address())
		agree(t, nodes, 10)
	})
}

func TestAnOverloadedMemberIsNotTakenForAMissingOne(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, n := stoppedThird(t)
		serve(t, n.options.Self, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusTooManyRequests)
		})})
		n.options.Mount = true
		n.options.Dir = t.TempDir()
		n.wantNotRebuilt("is busy")
	})
}

func TestAStrayNodeDoesNotGetAPausedMemberRemoved(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		n := nodes[2]
		n.options.Mount = true
		n.start()
		var paused atomic.Bool // its connections stay, but it answers no request
		serve(t, n.options.Self, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if paused.Load() {
				<-r.Context().Done()
				return
			}
			n.PeerHandler().ServeHTTP(w, r)
		})})
		startRebuilding(t, nodes[:2], 10)
		agree(t, nodes, 10)
		paused.Store(true)
		stray := &testNode{t: t, options: n.options}
		stray.options.Dir = t.TempDir()
		stray.options.Machine = &registers{}
		stray.options.Init = false
		stray.options.AutoRebuild = true
		stray.wantNotRebuilt("is still connected")
		agree(t, nodes, 10)
	})
}
