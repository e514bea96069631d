package machine

import (
	"slices"
	"testing"
	"time"

	"paxos/internal/core/control"
	"paxos/internal/node/space"
	"paxos/protocol"
	"paxos/storage"
)

// roomForOne is the free space of which an eighth, the allowance, takes one instance.
const roomForOne = 8 * space.InstanceCost

// lowMachine returns a machine below its reserve, whose leader has decided 100 instances.
func lowMachine(t *testing.T, full bool) *Machine {
	m := newTestMachine(t)
	m.Seed(0, []protocol.NodeID{2, 3})
	m.SetSpace(roomForOne, true)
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
	m.SetSpace(roomForOne, true) // each shortage has its own allowance
	wantApplied(2)
}

func TestAnswersToOthersCostNoAllowance(t *testing.T) {
	m := newTestMachine(t)
	m.Step(1, acceptorPeer(2), decidedList(1, 1, 1))
	turn(m, 1)
	m.SetSpace(roomForOne, true)
	hearFull(m, true)
	m.Step(1, acceptorPeer(2), decidedList(1, 1, 1))
	m.Step(1, acceptorPeer(2), &protocol.Piece{Kind: protocol.BlobChunk, Data: make([]byte, space.InstanceCost)})
	m.Step(1, acceptorPeer(2), decidedList(2, 2, 1))
	if turn(m, 1); m.List.Applied() != 2 {
		t.Errorf("applied %d, want 2", m.List.Applied())
	}
}

func TestAnAcceptorWithoutItsChunksIsASourceOnlyForProposers(t *testing.T) {
	m := newTestMachine(t)
	m.dropBelow(3)
	ask := &protocol.Ask{Target: m.Self.Peer, Span: protocol.Span{First: 1, Last: 1}}
	for role, want := range map[protocol.Role]bool{protocol.RoleAcceptor: true, protocol.RoleLearner: true, protocol.RoleProposer: false} {
		if refused := m.interceptAsk(1, protocol.Sender{Peer: protocol.Peer{Role: role, ID: 9}}, ask); refused != want {
			t.Errorf("request of a %s refused: %t, want %t", role, refused, want)
		}
	}
}

func TestALowMemberRequestsNothingWhileTheOthersHaveRoom(t *testing.T) {
	m := lowMachine(t, true)
	if sent := requests(m, 1); !slices.Contains(sent, protocol.TypeFetch) {
		t.Fatalf("no transfer begins: %v", sent)
	}
	hearFull(m, false)
	if sent := requests(m, protocol.Time(time.Second)); len(sent) > 0 || m.CatchUp.Active() {
		t.Errorf("it sends %v; transferring: %v", sent, m.CatchUp.Active())
	}
}

func TestOnlyAMembersOwnStoreCanReportAFloor(t *testing.T) {
	m := lowMachine(t, false)
	m.Step(1, acceptorPeer(2), &protocol.Heartbeat{Ballot: protocol.Ballot{Round: 1, Proposer: 2}, Pins: []protocol.StoreBinding{{Acceptor: 2, Store: 2}}})
	m.Step(1, protocol.Sender{Peer: acceptorPeer(2).Peer, Store: 99}, control.Floor{Chunk: 9}.Encode())
	m.Step(1, protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 2}}, control.Floor{Chunk: 8}.Encode()) // no heartbeat shows its cluster
	m.Step(1, acceptorPeer(2), control.Floor{Chunk: 3}.Encode())
	m.Step(2, acceptorPeer(2), control.Floor{Chunk: 4}.Encode()) // too soon for another checkpoint
	if m.floor() != 3 {
		t.Errorf("the floor is %d", m.floor())
	}
}

func TestAFloorNeverFallsAndIsOnlyForStoresWithAList(t *testing.T) {
	m := newTestMachine(t)
	m.dropBelow(3)
	m.dropBelow(2)
	if m.floor() != 3 || m.raisesFloor(3) {
		t.Errorf("the floor is %d", m.floor())
	}
	m.SessionsOnly = true
	if m.dropBelow(4); m.floor() != 3 {
		t.Error("a store without a list has taken a floor")
	}
}

func TestAnAcceptorOfAFullClusterWritesOneCheckpointForEachLeader(t *testing.T) {
	m := newTestMachine(t)
	for i := protocol.Instance(1); i <= 2; i++ {
		m.Step(1, acceptorPeer(2), decidedList(i, i, 1))
		turn(m, 1)
		hearFull(m, true)
		if requested := m.Checkpoints.Requested(); requested != (i == 1) {
			t.Errorf("after instance %d, a checkpoint is requested: %t", i, requested)
		}
		m.Checkpointed(m.Freeze(storage.Position{}))
	}
}
