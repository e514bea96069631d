package node

import (
	"testing"

	"paxos/acceptor"
	"paxos/internal/core/fetch"
	"paxos/learner"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

func acceptorPeer(id protocol.NodeID) protocol.Sender {
	return protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: id}, Store: protocol.StoreID(id)}
}

// newTestMachine returns the machine of an acceptor that decides alone.
func newTestMachine(t *testing.T) *Machine {
	self, bindings := acceptorPeer(1), new(protocol.StoreBindings)
	q, err := protocol.QuorumOf(1)
	must(t, err)
	a, err := acceptor.New(acceptor.Config{Self: self, Pins: bindings}, acceptor.Restored{})
	must(t, err)
	return NewMachine(self, Parts{
		Acceptor: a, Pins: bindings, List: list.New(list.Options{}), Fetcher: fetch.NewFetcher(fetch.FetcherConfig{}),
		Learner: learner.New(learner.Config{Self: self, Quorum: q, Pins: bindings}, 0, nil),
	})
}

func TestAMachineOfTheReleasedAPIAppliesAndCheckpoints(t *testing.T) {
	m := newTestMachine(t)
	open := protocol.Decision{Instance: 1, Value: protocol.Value{}.AppendOpen(protocol.Nonce{1})}
	m.Step(1, acceptorPeer(1), &protocol.Decided{Applied: 1, Decisions: []protocol.Decision{open}})
	m.Settle(1)
	if m.List.Sessions() != 1 || m.Pending() == 0 || m.TakeInstall(1, storage.Position{}) != nil {
		t.Fatalf("%d sessions, %d bytes pending, or an installation without a transfer", m.List.Sessions(), m.Pending())
	}
	m.Checkpointed(m.Freeze(storage.Position{}))
	if trim := m.Acceptor.TrimPoint(); trim != 1 {
		t.Errorf("the votes are deleted up to %d, want 1", trim)
	}
}

func TestACheckpointOfTheReleasedAPIHasTheVotes(t *testing.T) {
	m := newTestMachine(t)
	ballot := protocol.Ballot{Round: 1, Proposer: 1}
	m.Acceptor.Step(1, protocol.Sender{}, &protocol.Heartbeat{Ballot: ballot, Pins: m.Acceptor.Pins()}, new(protocol.Output))
	m.Acceptor.Step(1, protocol.Sender{}, &protocol.Accept{Ballot: ballot, Instance: 1}, new(protocol.Output))
	if c := m.Freeze(storage.Position{}).Checkpoint; len(c.Votes) != 1 || c.Promised != ballot {
		t.Errorf("votes %v, promise %s", c.Votes, c.Promised)
	}
}
