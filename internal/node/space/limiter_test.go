package space

import (
	"testing"

	"paxos/internal/core/control"
	"paxos/protocol"
)

func TestOnlyALeadingProposerAnnouncesTheFloorAndOnlyOncePerInterval(t *testing.T) {
	proposer, server := protocol.Peer{Role: protocol.RoleProposer, ID: 1}, protocol.Peer{Role: protocol.RoleServer, ID: 1}
	for name, c := range map[string]struct {
		o    Observation
		want int
	}{
		"a leader":              {Observation{Self: proposer, Leading: true, Floor: 3}, 2},
		"a leader without trim": {Observation{Self: proposer, Leading: true}, 0},
		"a follower":            {Observation{Self: proposer, Floor: 3}, 0},
		"a list server":         {Observation{Self: server, Leading: true, Floor: 3}, 0},
	} {
		var l Limiter
		var out protocol.Output
		for _, now := range []protocol.Time{1, 2, protocol.Time(1).Add(announceEvery)} {
			l.EndTurn(now, c.o, &out)
		}
		if len(out.Now) != c.want {
			t.Errorf("%s sends %d messages, want %d", name, len(out.Now), c.want)
		}
		for _, s := range out.Now {
			if got := control.Decode(proposer.ID, s.Msg); got != (control.Floor{Chunk: 3}) {
				t.Errorf("%s sends %+v", name, got)
			}
		}
	}
}
