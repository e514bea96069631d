package machine

import (
	"testing"
	"time"

	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
	"paxos/storage"
)

// afterRemoval returns acceptor 1, which has learned in one batch that acceptor 4 has replaced
// acceptor 3. It knew the store of acceptor 3, and has neither a vote nor a checkpoint.
func afterRemoval(t *testing.T) *Machine {
	m := newTestMachine(t)
	m.List = list.New(list.Options{Members: list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2}, {ID: 3}})})
	m.Step(1, protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}}, &protocol.Prepare{
		Ballot: protocol.Ballot{Round: 1, Proposer: 1},
		From:   1,
		Pins:   []protocol.StoreBinding{{Acceptor: 3, Store: acceptorPeer(3).Store}},
	})
	m.apply(1, protocol.Decision{
		Instance: 1,
		Value:    protocol.Value{}.AppendChange(&protocol.Change{Voters: []protocol.Member{{ID: 1}, {ID: 2}, {ID: 4}}, Next: 5}),
	})
	for i := protocol.Instance(2); i <= protocol.Alpha; i++ {
		m.apply(1, protocol.Decision{Instance: i})
	}
	m.apply(1, protocol.Decision{Instance: 1 + protocol.Alpha, Value: protocol.Value{}.AppendChange(&protocol.Change{Epoch: 1, Settle: true})})
	if members := m.List.Members(); protocol.HasMember(members.All(), 3) {
		t.Fatalf("acceptor 3 was not removed: %+v", members)
	}
	turn(m, 1)
	return m
}

// A new proposer starts with the first voters. If acceptors 1 and 3 elected it,
// it would find no vote and no trim point, and decide instance 1 again (rule 10).
func TestARemovedAndWipedVoterElectsNoLeader(t *testing.T) {
	wiped := acceptorPeer(3)
	wiped.Store = 33
	acceptors := []*Machine{afterRemoval(t), newAcceptorMachine(t, wiped)}
	first, err := protocol.QuorumOf(3)
	must(t, err)
	self := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 2}, Store: 9}
	p := proposer.New(proposer.Config{Self: self, Quorum: first, AwaitFounders: true}, proposer.Restored{}, list.New(list.Options{}))

	var out protocol.Output
	for now := protocol.Time(1); now.Sub(0) < 10*time.Second; now = now.Add(10 * time.Millisecond) {
		p.Tick(now, &out)
		held := out.TakeHeld()
		requests := append(out.Now, held.Release()...)
		out = protocol.Output{}
		for _, m := range acceptors {
			for _, request := range requests {
				m.Step(now, self, request.Msg)
			}
			for _, answer := range turn(m, now) {
				p.Step(now, m.Self, answer.Msg, &out)
			}
		}
		if p.Leading() {
			t.Fatal("the proposer leads from instance 1 on, which is decided")
		}
	}
	if got := p.Stats().Disputed; got != 1 {
		t.Errorf("%d disputed stores, want 1", got)
	}
}

func TestACheckpointDropsTheBindingOfARemovedVoter(t *testing.T) {
	m := afterRemoval(t)
	frozen := m.Freeze(storage.Position{})
	if m.Pins.Store(3) == 0 {
		t.Error("the binding was dropped before the checkpoint is durable")
	}
	m.Checkpointed(frozen)
	if store := m.Pins.Store(3); store != 0 {
		t.Errorf("acceptor 3 is still bound to store %s", store)
	}
}
