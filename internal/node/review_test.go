package node

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"testing"

	"paxos/internal/node/frontend"
	"paxos/protocol"
	"paxos/storage"
)

// Regression tests for defects found in reviews.

// Rule 8: requests must not accumulate while the loop is stuck.
func TestAStuckLoopTakesOnlySoMuch(t *testing.T) {
	s := newTestCluster(t, 1).startServers()[0]
	block := make(chan struct{})
	s.calls.mailbox.do(func(protocol.Time) { block <- struct{}{}; <-block })
	<-block
	release := sync.OnceFunc(func() { close(block) })
	defer release()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	big := payloads(string(make([]byte, 10_000)))
	var callers sync.WaitGroup
	for range 2 * frontend.MaxBytes / 10_000 {
		callers.Go(func() {
			if _, err := s.Append(ctx, big); !errors.Is(err, context.Canceled) || errors.Is(err, ErrUnknown) {
				t.Errorf("a caller that must wait has got %v", err)
			}
		})
	}
	held := func() int {
		s.calls.mailbox.mu.Lock()
		defer s.calls.mailbox.mu.Unlock()
		return s.calls.mailbox.bytes
	}
	until(t, "the mailbox is full", func() bool { return held() > frontend.MaxBytes-20_000 })
	cancel()
	callers.Wait()
	if held() > frontend.MaxBytes {
		t.Errorf("the mailbox has %d bytes", held())
	}
	release()
	if _, err := s.Append(longContext(t), payloads("x")); err != nil {
		t.Error(err)
	}
	if got := entriesOf(t, s); len(got) != 1 {
		t.Errorf("%d entries, want 1: withdrawn calls were applied", len(got))
	}
}

// Rule 10: the binding of a voter that is not in the checkpoint yet.
func TestBindingsOfNewVotersSurviveARestart(t *testing.T) {
	c := newTestCluster(t, 2)
	o := c.options(protocol.RoleServer, 1)
	o.Transport = c.net.Join(allGroups...)
	r, err := openLoop(o)
	must(t, err)
	var b storage.Batch
	b.Add(&protocol.StoreBound{Pin: protocol.StoreBinding{Acceptor: 3, Store: 333}})
	must(t, r.store.Commit(&b))
	r.store.Close(nil) // a crash
	o.Transport = c.net.Join(allGroups...)
	if r, err = openLoop(o); err != nil {
		t.Fatal(err)
	}
	if got := r.machine.Pins.Store(3); got != 333 {
		t.Errorf("server 3 is pinned to %v", got)
	}
	r.store.Close(nil)
	r.o.Transport.Close()
}

func TestBindingsOfThoseWhoWereRemovedGo(t *testing.T) {
	c := newTestCluster(t, 3)
	servers := c.startServers()
	appendSome(t, servers[0], 3)
	must(t, servers[0].RemoveMember(longContext(t), 3))
	until(t, "the pin is gone", func() bool {
		bindings := make(chan int, 1)
		servers[0].calls.mailbox.do(func(protocol.Time) { bindings <- len(servers[0].loop.machine.Pins.List()) })
		return <-bindings == 2
	})
}

func TestNothingIsAppendedAtOnce(t *testing.T) {
	s := newTestCluster(t, 1).startServers()[0]
	if placed, err := s.Append(longContext(t), nil); err != nil || len(placed) != 0 {
		t.Errorf("%v, %v", placed, err)
	}
	var much [][]byte
	for range 300 {
		much = append(much, make([]byte, 15_000))
	}
	if _, err := s.Append(longContext(t), much); !errors.Is(err, ErrTooLong) {
		t.Errorf("larger than the queue: %v", err)
	}
}

// Requests from inside a list server are not decoded, and therefore not checked.
func TestAMalformedChangeIsRefused(t *testing.T) {
	c := newTestCluster(t, 3)
	servers := c.startServers()
	appendSome(t, servers[0], 3)
	for i, s := range servers {
		if err := s.AddMember(longContext(t), string(bytes.Repeat([]byte("x"), protocol.MaxAddress+1))); !errors.Is(err, ErrConflict) {
			t.Errorf("server %d: %v", i+1, err)
		}
	}
	lead := servers[leaderOf(t, servers[0])-1]
	lead.calls.mailbox.do(func(now protocol.Time) { // no server should send this
		bad := &protocol.Reconfigure{Change: protocol.Change{Voters: []protocol.Member{{ID: 9}}, Next: 3}}
		lead.loop.machine.Proposer.Step(now, lead.loop.machine.Self, bad, lead.loop.machine.Output())
	})
	for _, s := range servers {
		appendTo(t, s, "after")
	}
}

func TestLeadershipGoesToVotersOnly(t *testing.T) {
	c := newTestCluster(t, 3)
	c.tune = steady
	servers := c.startServers()
	until(t, "no candidate is left", func() bool {
		leader := servers[0].Status().Leader
		return leader != 0 && servers[1].Status().Leader == leader && servers[2].Status().Leader == leader
	})
	appendSome(t, servers[0], 3)
	ballot := servers[0].Status().Ballot
	if err := servers[1].Transfer(longContext(t), 77); !errors.Is(err, ErrConflict) {
		t.Errorf("%v", err)
	}
	if _, err := servers[0].Append(longContext(t), payloads("x")); err != nil || servers[0].Status().Ballot != ballot {
		t.Errorf("%v; the leader was disturbed", err)
	}
}
