package engine

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"paxos/internal/server"
	"paxos/storage"
)

// The list servers use the engine without a machine.
var _ server.Engine = List{}

func TestEveryNodeAppliesEveryCommandOnceInOneOrder(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		const callers, each = 12, 20
		seen := make(map[uint64]bool)
		var mu sync.Mutex
		var all sync.WaitGroup
		for caller := range callers {
			all.Go(func() {
				for n := range each {
					result, err := nodes[(caller+n)%3].Propose(patient(t), fmt.Appendf(nil, "%c%d", 'a'+caller, n))
					if err != nil {
						t.Error(err)
						return
					}
					mu.Lock()
					if seen[result.(uint64)] {
						t.Errorf("two commands have the result %d", result)
					}
					seen[result.(uint64)] = true
					mu.Unlock()
				}
			})
		}
		all.Wait()
		agree(t, nodes, callers*each)
	})
}

func TestWhoReadsSeesWhatWasAcknowledgedAnywhere(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		for n := range 30 {
			want := fmt.Sprintf("x%d", n)
			propose(t, nodes[n%3], want)
			if got := look(t, nodes[(n+1)%3]).Values['x']; string(got) != want {
				t.Fatalf("read %q, acknowledged was %q", got, want)
			}
		}
	})
}

func TestASlowMachineHoldsUpNobodyElse(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		hold := make(chan struct{})
		release := sync.OnceFunc(func() { close(hold) })
		t.Cleanup(release)
		nodes[0].machine.before = func([]byte) { <-hold }
		startAll(nodes)
		must(t, nodes[1].Transfer(patient(t), nodes[0].ID())) // the slow node leads
		const count = 3000                                    // with long commands, more than is kept in memory
		for range count / 100 {
			var all sync.WaitGroup
			for i := range 100 {
				all.Go(func() { propose(t, nodes[1+i%2], fmt.Sprintf("k%01000d", i)) })
			}
			all.Wait()
		}
		agree(t, nodes[1:], count)
		ctx, cancel := context.WithTimeout(patient(t), 10*time.Millisecond)
		defer cancel()
		if err := nodes[0].Read(ctx); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrUnknown) {
			t.Errorf("a read of a machine that hangs: %v", err)
		}
		if err := unknown(t, nodes[0], "z"); !errors.Is(err, ErrUnknown) {
			t.Errorf("a command at a machine that hangs: %v", err)
		}
		release()
		propose(t, nodes[0], "last")
		agree(t, nodes, look(t, nodes[1]).Count)
	})
}

func TestErrorsTellWhetherACommandMayBeDone(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		propose(t, nodes[0], "a")
		if _, err := nodes[0].Propose(patient(t), make([]byte, 1<<20)); !errors.Is(err, ErrNotDone) || !errors.Is(err, ErrTooLong) {
			t.Errorf("a command that is too long: %v", err)
		}
		nodes[1].stop()
		nodes[2].stop()
		err := unknown(t, nodes[0], "b")
		if !errors.Is(err, ErrUnknown) || errors.Is(err, ErrNotDone) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("without a majority: %v", err)
		}
		gone, cancel := context.WithCancel(patient(t))
		cancel()
		if _, err := nodes[0].Propose(gone, []byte("c")); errors.Is(err, ErrUnknown) == errors.Is(err, ErrNotDone) {
			t.Errorf("after cancel: %v, want either ErrUnknown or ErrNotDone", err)
		}
		hanging := make(chan error)
		go func() {
			_, err := nodes[0].Propose(patient(t), []byte("d"))
			hanging <- err
		}()
		eventually(t, "the command waits", func() bool { return nodes[0].Status().Waiting > 0 })
		nodes[0].stop()
		if err := <-hanging; errors.Is(err, ErrUnknown) == errors.Is(err, ErrNotDone) || !errors.Is(err, ErrStopped) {
			t.Errorf("stopped while in flight: %v", err)
		}
		if _, err := nodes[0].Propose(patient(t), []byte("e")); !errors.Is(err, ErrNotDone) && !errors.Is(err, ErrUnknown) {
			t.Errorf("after Stop: %v", err)
		}
		if err := nodes[0].Read(patient(t)); err == nil {
			t.Error("Read succeeded after Stop")
		}
	})
}

func TestANodeThatStartsAgainHasAllCommands(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		for i := range 50 {
			propose(t, nodes[i%3], fmt.Sprintf("%c", 'a'+i))
		}
		stopAll(nodes)
		for _, n := range nodes {
			n.options.Init = false
			n.start()
		}
		agree(t, nodes, 50)
	})
}

func TestWithoutInitThereMustBeAStore(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.options.Init = false
		if err := n.tryStart(); !errors.Is(err, storage.ErrNotFormatted) {
			t.Errorf("an empty folder: %v", err)
		}
		n.options.Self = "127.0.0.1:1"
		if err := n.tryStart(); !errors.Is(err, ErrNotMember) {
			t.Errorf("Self is not a peer: %v", err)
		}
	})
}

func TestWhoWatchesHearsWhoLeads(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		ctx, cancel := context.WithCancel(patient(t))
		news := nodes[0].WatchLeader(ctx)
		for _, to := range []NodeID{2, 1, 3} {
			must(t, nodes[0].Transfer(patient(t), to))
			time.Sleep(time.Second)
			if len(news) == 0 {
				t.Fatalf("no news after the transfer to node %d", to)
			}
			if l := <-news; l.ID != to || l.Leads != (to == nodes[0].ID()) {
				t.Errorf("the news after the transfer to node %d: %+v", to, l)
			}
		}
		cancel()
		eventually(t, "the channel is closed", func() bool {
			select {
			case _, open := <-news:
				return !open
			default:
				return false
			}
		})
		last := nodes[1].WatchLeader(patient(t))
		nodes[1].stop()
		eventually(t, "the channel ends with the engine", func() bool { _, open := <-last; return !open })
	})
}

func TestMembersComeAndGo(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 4)
		first := nodes[:3]
		for _, n := range nodes {
			n.options.Peers = n.options.Peers[:3]
		}
		startAll(first)
		propose(t, first[0], "a")
		added := nodes[3]
		added.options.Init, added.options.Join = false, true
		must(t, first[1].AddMember(patient(t), added.options.Self))
		added.start()
		eventually(t, "the new node votes", func() bool {
			return slices.ContainsFunc(added.Members(), func(m Member) bool { return m.ID == added.ID() && m.Voter })
		})
		must(t, added.RemoveMember(patient(t), 1))
		first[0].stop()
		propose(t, added, "b")
		agree(t, []*testNode{first[1], first[2], added}, 2)
		added.stop() // the next start needs only its directory
		added.options.Join, added.options.Peers = false, added.options.Peers[1:2]
		added.start()
		agree(t, []*testNode{first[1], first[2], added}, 2)
	})
}

func TestAnOutsiderCannotJoin(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 2)
		for _, n := range nodes {
			n.options.Peers = n.options.Peers[:1]
		}
		nodes[0].start()
		nodes[1].options.Init, nodes[1].options.Join = false, true
		if err := nodes[1].tryStart(); !errors.Is(err, ErrNotMember) {
			t.Errorf("node that was not added: %v, want ErrNotMember", err)
		}
	})
}

func TestOneServerForTheProgramAndItsPeers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 3)
		for _, n := range nodes {
			n.options.Mount = true
			n.start()
			mux := http.NewServeMux()
			mux.Handle(PeerPath, n.PeerHandler())
			serve(t, n.options.Self, &http.Server{Handler: mux})
		}
		propose(t, nodes[0], "a")
		agree(t, nodes, 1)
	})
}

func TestTheListIsTheStateWhereThereIsNoMachine(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		e, err := Start(patient(t), n.options)
		must(t, err)
		defer e.Stop()
		for want := range uint64(3) {
			if index, err := e.Propose(patient(t), []byte("x")); err != nil || index != want {
				t.Fatalf("proposed: %v, %v; want index %d", index, err, want)
			}
		}
		if err := e.Read(patient(t)); err != nil || e.List().View().Length() != 3 {
			t.Errorf("read: %v; the list has %d entries", err, e.List().View().Length())
		}
	})
}
