package machine

import (
	"testing"
	"time"

	"paxos/acceptor"
	"paxos/internal/core/control"
	"paxos/internal/node/frontend"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

func TestAVoterThatWasAwayWritesACheckpointOfWhatTheWitnessHasDeleted(t *testing.T) {
	m := newTestMachine(t)
	m.List = list.New(list.Options{Members: list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2}, {ID: 3, Kind: protocol.KindWitness}})})
	apply := func(i protocol.Instance) { m.List.Apply(i, commands(i, 1), &protocol.Effects{}) }
	ack := &protocol.HeartbeatAck{Ballot: protocol.Ballot{Round: 1, Proposer: 2}, Applied: 3, Trim: 2}
	apply(1)
	m.Step(0, acceptorPeer(2), ack) // a full member: it can supply what it has deleted
	apply(2)
	if m.wantsCheckpoint() {
		t.Error("a checkpoint is due after that of another full member")
	}
	ack.Trim = 3
	m.Step(0, acceptorPeer(3), ack)
	if m.wantsCheckpoint() {
		t.Error("a checkpoint is due before this voter has caught up")
	}
	apply(3)
	if !m.wantsCheckpoint() {
		t.Error("no checkpoint is due: after a restart, no process has instance 3")
	}
	m.Acceptor.Trim(3)
	if m.wantsCheckpoint() {
		t.Error("another checkpoint is due")
	}
}

func TestARecoveringWitnessDoesNotWaitForAVoterThatHasFailed(t *testing.T) {
	for _, recovering := range []bool{false, true} {
		leader := protocol.Ballot{Round: 2, Proposer: 2}
		p := acceptorParts(t, acceptorPeer(1), acceptor.Restored{Promised: protocol.Ballot{Round: 1, Proposer: 2}, Recovering: recovering})
		p.List = list.New(list.Options{Members: list.FirstMembers([]protocol.Member{{ID: 1, Kind: protocol.KindWitness}, {ID: 2}, {ID: 3}})})
		p.WitnessHead = p.List.AppendHead(nil)
		p.Frontend = frontend.New(frontend.Config{Self: p.Self.Peer, Bindings: p.Pins, Nonce: func() protocol.Nonce { return protocol.Nonce{9} }}, p.List)
		m := New(p)
		now := protocol.Time(time.Minute)
		m.Step(now, acceptorPeer(2), &protocol.Heartbeat{Ballot: leader, Decided: 1})
		m.Step(now, acceptorPeer(2), decidedList(1, 1, 1))
		for _, s := range turn(m, now) {
			if read, ok := s.Msg.(*protocol.Read); ok {
				m.Step(now, acceptorPeer(2), &protocol.ReadAt{Target: m.Self.Peer, ID: read.ID, Instance: 1})
			}
		}
		m.Step(now, acceptorPeer(2), &protocol.HeartbeatAck{Ballot: leader, Applied: 1, Trim: 1}) // voter 3 is silent
		m.RequestCheckpoint()
		if due := m.CheckpointDue(now, Limits{Threshold: 1 << 20, VoteBytes: 1 << 20, Open: 1000}); due != recovering {
			t.Errorf("recovering: %v; the checkpoint is due: %v", recovering, due)
		}
		// A recovery forces a checkpoint in any case, so only its instance shows whether the witness has waited.
		if advanced := m.Freeze(storage.Position{}).Checkpoint.Applied == 1; advanced != recovering {
			t.Errorf("recovering: %v; the checkpoint has instance 1: %v", recovering, advanced)
		}
	}
}

func TestAWitnessTakesItsHeadAtTheLastInstanceOfTheOldVoters(t *testing.T) {
	p := acceptorParts(t, acceptorPeer(3), acceptor.Restored{})
	p.List = list.New(list.Options{Members: list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2}, {ID: 3, Kind: protocol.KindWitness}})})
	p.WitnessHead = p.List.AppendHead(nil)
	m := New(p)
	voters := []protocol.Member{{ID: 1}, {ID: 3, Kind: protocol.KindWitness}, {ID: 4}}
	m.List.Apply(1, protocol.Value{}.AppendChange(&protocol.Change{Voters: voters, Next: 5}), &protocol.Effects{})
	from := m.List.Members().From
	for i := protocol.Instance(2); i <= from+5; i++ {
		m.List.Apply(i, nil, &protocol.Effects{})
		m.witnessApplied(i)
	}
	if next, waits := m.Witness.Asks(0); !waits || next != from-1 {
		t.Errorf("the new voters begin at %d, and the next head is that of %d", from, next)
	}
}

func TestAWitnessAsksForTheCheckpointsForWhichARequestedOneWaits(t *testing.T) {
	p := acceptorParts(t, acceptorPeer(3), acceptor.Restored{})
	p.List = list.New(list.Options{Members: list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2}, {ID: 3, Kind: protocol.KindWitness}})})
	p.WitnessHead = p.List.AppendHead(nil)
	m := New(p)
	now := protocol.Time(time.Minute)
	requests := func() (n int) {
		for _, s := range turn(m, now) {
			if _, ok := control.Decode(m.Self.ID, s.Msg).(control.CheckpointRequest); ok {
				n++
			}
		}
		return n
	}
	m.Step(now, acceptorPeer(2), decidedList(1, 1, 1))
	m.Settle(now)
	m.takeWitnessHead()
	if n := requests(); n != 0 {
		t.Errorf("%d requests for a checkpoint that is only due", n)
	}
	m.RequestCheckpoint()
	if first, again := requests(), requests(); first != 2 || again != 0 {
		t.Errorf("%d requests, then %d at once; want one for each other voter, then none", first, again)
	}
}

func TestAFollowerCountsItsLeaderAsACopy(t *testing.T) {
	for leader, want := range map[protocol.NodeID]bool{1: true, 2: false} {
		m := newTestMachine(t)
		now := protocol.Time(time.Minute)
		m.observe(now, acceptorPeer(leader), &protocol.Heartbeat{Ballot: protocol.Ballot{Round: 1, Proposer: leader}})
		if got := m.copies.Overdue(now); got != want {
			t.Errorf("after a heartbeat of server %d, server %d knows no other copy: %t", leader, m.Self.ID, got)
		}
	}
}
