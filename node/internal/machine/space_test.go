package machine

import (
	"slices"
	"testing"
	"time"

	"paxos/internal/core/control"
	"paxos/protocol"
)

// lowMachine returns a machine below its reserve, whose leader has decided 100 instances.
func lowMachine(t *testing.T, full bool) *Machine {
	m := newTestMachine(t)
	m.Seed(0, []protocol.NodeID{2, 3})
	m.SetSpace(allowanceShare*InstanceCost, true)
	hearFull(m, full)
	return m
}

func hearFull(m *Machine, full bool) {
	m.Step(1, acceptorPeer(2), &protocol.Heartbeat{Ballot: protocol.Ballot{Round: 1, Proposer: 2}, Decided: 100, Full: full})
	turn(m, 1)
}

// requests answers each Ask with Trimmed for a second, and returns the types of the messages that were sent.
func requests(m *Machine, from protocol.Time) (types []protocol.MessageType) {
	for now := from; now.Sub(from) < time.Second; now = now.Add(50 * time.Millisecond) {
		m.Tick(now)
		for _, s := range turn(m, now) {
			types = append(types, s.Msg.Type())
			if ask, ok := s.Msg.(*protocol.Ask); ok {
				m.Step(now, acceptorPeer(ask.Target.ID), &protocol.Trimmed{Trim: 100, Applied: 100})
			}
		}
	}
	return types
}

func TestALowMemberCatchesUpOnlyWithinItsAllowance(t *testing.T) {
	m := lowMachine(t, true)
	wantApplied := func(want protocol.Instance) {
		t.Helper()
		for i := want; i < want+3; i++ {
			m.Step(1, acceptorPeer(2), decidedList(i, i, 1))
		}
		if turn(m, 1); m.List.Applied() != want {
			t.Fatalf("applied %d, want %d", m.List.Applied(), want)
		}
	}
	wantApplied(1)
	m.SetSpace(1<<30, false)
	turn(m, 1)
	m.SetSpace(allowanceShare*InstanceCost, true) // each shortage has its own allowance
	wantApplied(2)
}

func TestALowMemberRequestsNothingWhileTheOthersHaveRoom(t *testing.T) {
	m := lowMachine(t, true)
	if sent := requests(m, 1); !slices.Contains(sent, protocol.TypeFetch) {
		t.Fatalf("no transfer begins: %v", sent)
	}
	hearFull(m, false)
	if sent := requests(m, protocol.Time(time.Second)); len(sent) > 0 || m.Transferring() {
		t.Errorf("it sends %v; transferring: %v", sent, m.Transferring())
	}
}

func TestOnlyAMembersOwnStoreCanReportAFloor(t *testing.T) {
	m := lowMachine(t, false)
	m.Step(1, acceptorPeer(2), &protocol.Heartbeat{Ballot: protocol.Ballot{Round: 1, Proposer: 2}, Pins: []protocol.StoreBinding{{Acceptor: 2, Store: 2}}})
	m.Step(1, protocol.Sender{Peer: acceptorPeer(2).Peer, Store: 99}, control.Floor{Chunk: 9}.Encode())
	m.Step(1, acceptorPeer(2), control.Floor{Chunk: 3}.Encode())
	m.Step(2, acceptorPeer(2), control.Floor{Chunk: 4}.Encode()) // too soon for another checkpoint
	if m.fetchedFloor != 3 {
		t.Errorf("the floor is %d", m.fetchedFloor)
	}
}
