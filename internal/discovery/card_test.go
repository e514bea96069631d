package discovery

import (
	"testing"

	"paxos/internal/node"
	"paxos/protocol"
)

func TestAnAnswerMustContinueTheOwnMembers(t *testing.T) {
	members := func(ids ...protocol.NodeID) (all []node.Member) {
		for _, id := range ids {
			all = append(all, node.Member{ID: id})
		}
		return all
	}
	grown := node.Status{Self: node.Member{ID: 2}, Epoch: 5, Members: members(2, 3)}
	joining := node.Status{Self: node.Member{ID: 2}, Members: members(1)}
	for name, c := range map[string]struct {
		own     node.Status
		epoch   uint64
		members []node.Member
		want    bool
	}{
		"unchanged":                     {grown, 5, members(2, 3), true},
		"removed":                       {grown, 6, members(3), true},
		"outdated":                      {grown, 4, members(2, 3), false},
		"founded again":                 {grown, 0, members(1), false},
		"founded again, and changed":    {grown, 9, members(1, 7), false},
		"founded again during the join": {joining, 0, members(1), false},
	} {
		m := membership{Certain: true, Epoch: c.epoch, Members: c.members, First: members(1)}
		if m.continues(&c.own) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}
