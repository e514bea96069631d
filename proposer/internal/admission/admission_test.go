package admission

import (
	"encoding/binary"
	"testing"

	"paxos/protocol"
)

// none is a list that has the sessions below it, without any commands.
type none protocol.SessionID

func (n none) Session(id protocol.SessionID) (protocol.Seq, bool) {
	return 0, id < protocol.SessionID(n)
}

func run(session, first int) protocol.Run {
	return protocol.Run{Session: protocol.SessionID(session), First: protocol.Seq(first), Count: 1, Block: protocol.AppendPayload(nil, []byte("x"))}
}

func TestEarlyRunsOfASessionAreBounded(t *testing.T) {
	a := New(1000, 1<<20, none(2))
	for first := 2; first < 1000; first += 2 {
		a.Submit(run(1, first), 0, false)
	}
	if n := len(a.sessions[1].early); n != maxEarlyRuns {
		t.Fatalf("%d early runs are kept", n)
	}
}

func TestCursorsAndOpensAreBounded(t *testing.T) {
	a := New(1000, 1<<20, none(0))
	for i := range 5 * maxCursors {
		a.Submit(run(i+1, 1), 0, false)
		var n protocol.Nonce
		binary.LittleEndian.PutUint64(n[:], uint64(i+1))
		a.Open(n, false)
	}
	if len(a.sessions) > maxCursors || len(a.opens) > maxOpens {
		t.Fatalf("%d cursors, %d opens", len(a.sessions), len(a.opens))
	}
}

func TestARunIsSplitToFillAValueUnlessItFillsOneItself(t *testing.T) {
	for commands, want := range map[int]bool{55: true, 85: false, 150: true} { // of 11 bytes each
		a := New(1000, 1<<20, none(3))
		for session, count := range []int{45, commands} {
			r := protocol.Run{Session: protocol.SessionID(session + 1), First: 1, Count: count}
			for range count {
				r.Block = protocol.AppendPayload(r.Block, make([]byte, 10))
			}
			a.Submit(r, 0, false)
		}
		if _, packed := a.Pack(protocol.MaxValue); packed > 45 != want {
			t.Errorf("45 commands and %d more: the first value has %d", commands, packed)
		}
	}
}
