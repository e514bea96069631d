package discovery

import (
	"testing"

	"paxos/node"
	"paxos/protocol"
)

func TestFoundingsAreToldApartByTheirIDsOrElseByBindings(t *testing.T) {
	type stores = map[protocol.NodeID]protocol.StoreID
	own := origin{Founding: 1, Stores: stores{1: 10, 2: 20}}
	for name, c := range map[string]struct {
		other origin
		want  bool
	}{
		"an earlier release":      {origin{}, false},
		"another id":              {origin{Founding: 2}, true},
		"a wrong binding":         {origin{Founding: 1, Stores: stores{1: 11}}, false},
		"no id, another store":    {origin{Stores: stores{1: 11}}, true},
		"no id, a further member": {origin{Stores: stores{2: 20, 3: 30}}, false},
	} {
		if own.contradicts(c.other) != c.want || c.other.contradicts(own) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}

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
		"removed by the first release":  {grown, 0, members(3), true},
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
