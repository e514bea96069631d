package machine

import (
	"testing"

	"paxos/protocol"
)

// Turns that cast many votes are rare. The values left in the arrays, up
// to one or two megabytes, would stay in memory until the next such turn.
func TestAnOutputHoldsNothingOfTheTurnBefore(t *testing.T) {
	m := newTestMachine(t)
	m.out.Send(protocol.GroupAcceptors, &protocol.Accept{Value: make(protocol.Value, 100)})
	m.out.Records = append(m.out.Records, &protocol.Voted{Vote: protocol.Vote{Value: make(protocol.Value, 100)}})
	m.ResetOutput()
	if s := m.out.Now[:1][0]; s.Msg != nil {
		t.Errorf("a message is still held: %+v", s)
	}
	if rec := m.out.Records[:1][0]; rec != nil {
		t.Errorf("a record is still held: %+v", rec)
	}
}
