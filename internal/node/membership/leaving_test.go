package membership

import (
	"testing"

	"paxos/list"
	"paxos/protocol"
)

func TestAMemberThatIsBeingRemovedFulfilsNoRequest(t *testing.T) {
	m := list.FirstMembers([]protocol.Member{{ID: 1, Address: "one:1"}, {ID: 2, Address: "two:1"}})
	m.Old = m.Voters
	m.Voters = m.Voters[:1]
	for name, plan := range map[string]Plan{
		"AddServer":   AddServer("two:1", ""),
		"AddAcceptor": AddAcceptor(2),
		"Promote":     Promote(2),
		"Move":        Move(2, "other:1"),
	} {
		if _, done, _ := plan(&m); done {
			t.Errorf("%s is done", name)
		}
	}
}
