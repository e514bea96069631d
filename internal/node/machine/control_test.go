package machine

import (
	"testing"

	"paxos/acceptor"
	"paxos/internal/core/control"
	"paxos/internal/node/meter"
	"paxos/protocol"
)

func TestTheReportOfASickLeaderCountsAsOneFailure(t *testing.T) {
	p := acceptorParts(t, acceptorPeer(1), acceptor.Restored{})
	p.Meter = meter.New(func() protocol.Time { return 1 }, false)
	m := New(p)
	for _, from := range []protocol.NodeID{3, 2} {
		m.Step(1, acceptorPeer(from), control.SickLeader{Ballot: protocol.Ballot{Round: 1, Proposer: 2}}.Encode())
	}
	if got := p.Meter.LeaderFailures; got != 1 {
		t.Errorf("%d failures, want 1", got)
	}
}
