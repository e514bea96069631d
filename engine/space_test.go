package engine

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/folder/rebuilds"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/size"
	"paxos/internal/node"
	"paxos/internal/recovery"
)

const testReserve = 16 << 20

// startLists starts nodes without machines, on volumes of so many MiB. The first one leads.
func startLists(t *testing.T, sizes ...int64) []*testNode {
	nodes := newNodes(t, len(sizes))
	for i, n := range nodes {
		volumeOf(n.options.Dir).Resize(sizes[i] << 20)
		n.options.ReserveBytes = testReserve
		must(t, n.startWithOptions())
	}
	time.Sleep(3 * time.Second)
	must(t, nodes[0].Transfer(patient(t), 1))
	return nodes
}

// crowd lets another program take the space of a node, down to half of its reserve.
func crowd(n *testNode) {
	volume := volumeOf(n.options.Dir)
	space, err := volume.StatVolume(n.options.Dir)
	must(n.t, err)
	volume.Occupy(space.Free - testReserve/2)
}

// appendMiB appends about that much, which cannot be compressed. It is slow enough for the reserve.
func appendMiB(n *testNode) error {
	ctx, cancel := context.WithTimeout(n.t.Context(), 5*time.Second)
	defer cancel()
	time.Sleep(500 * time.Millisecond)
	data := make([]byte, 1<<20)
	rand.Read(data)
	_, err := n.List().Append(ctx, slices.Collect(slices.Chunk(data, 1<<10)))
	return err
}

// fillUntil appends, whatever the outcome is, until a condition holds.
func fillUntil(n *testNode, done func() bool) {
	n.t.Helper()
	for range 200 {
		if done() {
			return
		}
		_ = appendMiB(n)
	}
	n.t.Fatal("the disks do not fill")
}

// trimAll trims the whole list at the first node that can, as a client does.
func trimAll(t *testing.T, nodes []*testNode) {
	t.Helper()
	for _, n := range nodes {
		if err := n.List().Barrier(patient(t)); !errors.Is(err, node.ErrFullHere) {
			must(t, err)
			_, err = n.List().Trim(patient(t), n.List().View().Values())
			must(t, err)
			return
		}
	}
	t.Fatal("no node takes a trim")
}

// wantAppends checks that each node takes appends soon.
func wantAppends(t *testing.T, nodes []*testNode) {
	t.Helper()
	time.Sleep(10 * time.Second)
	for _, n := range nodes {
		if err := appendMiB(n); err != nil {
			t.Fatalf("node %d, with %d bytes free: %v", n.Status().Self.ID, n.Status().FreeBytes, err)
		}
	}
}

func TestAMemberBelowItsReserveStoresNothingAndReturns(t *testing.T) {
	t.Parallel()
	for role, index := range map[string]int{"leader": 0, "follower": 2} {
		t.Run(role, simulated(func(t *testing.T) {
			nodes := startLists(t, 200, 200, 200)
			sick := nodes[index]
			must(t, appendMiB(sick))
			crowd(sick)
			time.Sleep(3 * time.Second)
			before := rebuilds.StoreBytes(sick.options.Dir)
			for range 12 {
				must(t, appendMiB(nodes[1]))
			}
			if after := rebuilds.StoreBytes(sick.options.Dir); after > before {
				t.Errorf("its store has grown from %d to %d bytes", before, after)
			}
			for _, err := range []error{appendMiB(sick), sick.List().Barrier(patient(t))} {
				if !errors.Is(err, node.ErrFullHere) || !errors.Is(err, ErrFull) {
					t.Errorf("its clients get %v", err)
				}
			}
			volumeOf(sick.options.Dir).Occupy(0)
			wantAppends(t, nodes)
		}))
	}
}

func TestATrimGetsTheClusterOut(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		sizes  []int64
		sample []int // of the dead members
	}{
		{"together", []int64{48, 48, 48}, []int{0, 2}},
		{"in turn", []int64{72, 60, 44}, []int{1}},
		{"leader first", []int64{44, 60, 72}, []int{3}},
	} {
		for _, dead := range size.Pick(c.sample, []int{0, 1, 2, 3}) { // 0: none
			t.Run(fmt.Sprint(c.name, " without ", dead), simulated(func(t *testing.T) {
				nodes := startLists(t, c.sizes...)
				fillUntil(nodes[1], func() bool { return nodes[1].Status().Full })
				if dead > 0 {
					nodes[dead-1].stop()
					nodes = slices.Delete(nodes, dead-1, dead)
				}
				time.Sleep(10 * time.Second)
				for _, n := range nodes {
					if err := appendMiB(n); !errors.Is(err, ErrFull) || errors.Is(err, node.ErrFullHere) {
						t.Errorf("an append gets %v", err)
					}
				}
				trimAll(t, nodes)
				wantAppends(t, nodes)
			}))
		}
	}
}

func TestATrimFreesWhatAnUnfinishedCatchUpHasStored(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startLists(t, 200, 200, 44)
		nodes[2].stop()
		for range 50 {
			must(t, appendMiB(nodes[0]))
		}
		stopAll(nodes[:2]) // so that they answer with a checkpoint
		for _, n := range nodes {
			must(t, n.startWithOptions())
		}
		time.Sleep(10 * time.Second)
		if st := nodes[2].Status(); !st.Low || st.Length > 0 {
			t.Fatalf("low: %v, with %d values: %v", st.Low, st.Length, nodes[2].Err())
		}
		trimAll(t, nodes)
		wantAppends(t, nodes)
	})
}

func TestAMemberThatIsSlightlyBehindServesReadsWhenAllAreFull(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startLists(t, 200, 200, 200)
		crowd(nodes[2])
		time.Sleep(3 * time.Second)
		_, err := nodes[0].List().Append(patient(t), [][]byte{[]byte("missed")})
		must(t, err)
		crowd(nodes[0])
		crowd(nodes[1])
		time.Sleep(5 * time.Second)
		for _, n := range nodes {
			must(t, n.List().Barrier(patient(t)))
		}
	})
}

func TestFullMembersCanBeReplaced(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startLists(t, 200, 60, 44)
		fillUntil(nodes[0], func() bool { return nodes[0].Status().Full })
		n := joiner(t, nodes[0])
		must(t, nodes[0].AddMember(patient(t), n.options.Self))
		must(t, n.startWithOptions())
		votes(t, nodes[0], n.Address())
		must(t, nodes[0].RemoveMember(patient(t), 3))
		wantAppends(t, []*testNode{nodes[0], n})
	})
}

func TestARemovalDoesNotCountOnAFullMember(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startLists(t, 200, 200, 200)
		crowd(nodes[2])
		time.Sleep(3 * time.Second)
		if err := nodes[0].RemoveMember(patient(t), 2); !errors.Is(err, ErrConflict) {
			t.Errorf("the removal of a member with room: %v", err)
		}
		must(t, nodes[0].RemoveMember(patient(t), 3))
	})
}

func TestARemovalDoesNotCountOnASickWitness(t *testing.T) {
	for name, afflict := range map[string]func(*testNode){
		"full": crowd,
		"hung": func(n *testNode) {
			n.t.Cleanup(volumeOf(n.options.Dir).Hang(testbed.Syncs))
		},
	} {
		t.Run(name, simulated(func(t *testing.T) {
			nodes := startLists(t, 200, 200)
			n := joiner(t, nodes[0])
			n.options.ReserveBytes = testReserve
			n.options.Witness = true
			_, err := nodes[0].node.AddMemberAs(patient(t), n.options.Self, KindWitness)
			must(t, err)
			must(t, n.startWithOptions())
			votes(t, nodes[0], n.Address())
			afflict(n)
			for _, to := range []NodeID{2, 1} { // a witness writes only when it is needed, or in an election
				must(t, nodes[0].Transfer(patient(t), to))
			}
			wantAppends(t, nodes)
			if err := nodes[0].RemoveMember(patient(t), 2); !errors.Is(err, ErrConflict) {
				t.Errorf("the removal of a healthy member: %v", err)
			}
		}))
	}
}

// joiner returns a node that will join the cluster of another.
func joiner(t *testing.T, at *testNode) *testNode {
	n := newNodes(t, 1)[0]
	n.options.Peers = at.options.Peers
	n.options.Init = false
	n.options.Join = true
	return n
}

func TestAFullMemberKeepsNoIsolatedLeaderInOffice(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startLists(t, 200, 200, 200, 200, 200)
		crowd(nodes[2])
		for _, n := range nodes[3:] {
			testbed.NetworkOf(t).Cut(nodes[0].Address(), n.Address())
		}
		wantAppends(t, nodes[3:])
	})
}

func TestNoCallWaitsAtAMemberThatCannotCatchUp(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startLists(t, 200, 200, 200)
		sick, list := nodes[2], nodes[2].List()
		must(t, appendMiB(sick))
		session, err := list.OpenSession(patient(t), Nonce{1})
		must(t, err)
		for _, n := range nodes[:2] {
			testbed.NetworkOf(t).Cut(sick.Address(), n.Address())
		}
		for range 4 {
			must(t, appendMiB(nodes[0]))
		}
		ctx, value := patient(t), [][]byte{[]byte("x")}
		var calls sync.WaitGroup
		for name, call := range map[string]func() (any, error){
			"an append":    func() (any, error) { return list.Append(ctx, value) },
			"a proposal":   func() (any, error) { return sick.node.Propose(ctx, value[0]) },
			"in a session": func() (any, error) { return list.AppendIn(ctx, session, 1, value) },
			"an opening":   func() (any, error) { return list.OpenSession(ctx, Nonce{2}) },
			"a read":       func() (any, error) { return nil, list.Barrier(ctx) },
		} {
			calls.Go(func() {
				if _, err := call(); !errors.Is(err, ErrFull) || errors.Is(err, ErrUnknown) == (name == "a read") {
					t.Errorf("%s: %v", name, err)
				}
			})
		}
		synctest.Wait()
		crowd(sick)
		time.Sleep(2 * time.Second)
		testbed.NetworkOf(t).Heal()
		calls.Wait()
		volumeOf(sick.options.Dir).Occupy(0)
		wantAppends(t, nodes)
	})
}

func TestTheStoreOfAMemberThatHasMissedATrimCanBeBackedUp(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startLists(t, 200, 200, 200)
		for range 3 {
			must(t, appendMiB(nodes[0]))
		}
		crowd(nodes[2])
		time.Sleep(3 * time.Second)
		_, err := nodes[0].List().Trim(patient(t), 2500)
		must(t, err)
		time.Sleep(10 * time.Second)
		nodes[2].stop()

		store, err := recovery.OpenStopped(nodes[2].options.Dir)
		must(t, err)
		defer store.Close()
		if first := store.First(); first != 2048 {
			t.Errorf("its list begins at %d", first)
		}
		must(t, store.Read(store.First(), func(uint64, []byte) error { return nil }))
		_, err = store.Backup(io.Discard, time.Now(), func(_, _ uint64) {})
		must(t, err)
	})
}
