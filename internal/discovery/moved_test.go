package discovery

import (
	"testing"
	"time"

	"paxos/internal/node"
	"paxos/protocol"
)

// The new address may be wrong, or correct while the member is down for a long time.
func TestASilentMemberIsLookedForAtBothAddresses(t *testing.T) {
	p := &Identity{ID: 2, moves: map[protocol.NodeID]move{}}
	members := []node.Member{{ID: 1, Address: "old:1", Voter: true}, {ID: 2, Address: "me:1", Voter: true}}
	answers := false
	uses := func(want string) {
		t.Helper()
		if got := p.Peers(members)[1]; got != want {
			t.Errorf("address of member 1 is %s, want %s", got, want)
		}
	}
	try := func() { p.switchAddresses(time.Now().Add(time.Hour), func(protocol.NodeID) bool { return answers }) }
	uses("old:1")
	p.recordMove(1, "new:1")
	uses("new:1")
	try()
	uses("old:1")
	try()
	uses("new:1")
	try()
	p.recordMove(1, "new:1")
	uses("new:1")
	answers = true
	try()
	uses("new:1")
	members[0].Address = "new:1" // decided
	uses("new:1")
	if len(p.moves) > 0 {
		t.Errorf("moves %v were not removed", p.moves)
	}
}
