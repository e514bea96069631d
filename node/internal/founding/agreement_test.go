package founding

import (
	"testing"

	"paxos/protocol"
)

func TestOnlyADecidedIDLeavesWithoutWaitingForTheDisk(t *testing.T) {
	const self, peer = 1, 2
	a := Agreement{self: protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: self}}}
	ballot := protocol.Ballot{Round: 7, Proposer: peer, Incarnation: 1}
	for name, c := range map[string]struct {
		to    protocol.NodeID
		vote  protocol.FoundingVote
		waits bool
	}{
		"a promise":              {to: peer, waits: true},
		"a vote":                 {to: peer, vote: protocol.FoundingVote{ID: 1, Ballot: ballot}, waits: true},
		"a decided id":           {to: peer, vote: protocol.FoundingVote{ID: 1}},
		"a decided id to itself": {to: self, vote: protocol.FoundingVote{ID: 1}, waits: true},
	} {
		var out protocol.Output
		a.send(c.to, &protocol.Founding{Vote: c.vote, Leader: ballot, Promised: true}, &out)
		if held, sent := out.LastHeld() != nil, len(out.Now) > 0; held != c.waits || sent == c.waits {
			t.Errorf("%s: held %t, sent %t", name, held, sent)
		}
	}
}
