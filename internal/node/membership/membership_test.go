package membership

import (
	"errors"
	"testing"

	"paxos/list"
	"paxos/protocol"
)

func members(ids ...protocol.NodeID) list.Members {
	var voters []protocol.Member
	for _, id := range ids {
		voters = append(voters, protocol.Member{ID: id})
	}
	return list.FirstMembers(voters)
}

func TestImpossibleChangesAreRefused(t *testing.T) {
	three, one := members(1, 2, 3), members(1)
	used := members(1, 2, 3)
	used.Next = 9
	witness := members(1, 2)
	witness.Voters = append(witness.Voters, protocol.Member{ID: 3, Address: "w:1", Kind: protocol.KindWitness})
	witness.Next = 4
	alone := members(1)
	alone.Voters, alone.Next = append(alone.Voters, protocol.Member{ID: 2, Kind: protocol.KindWitness}), 3
	spelled := members(1, 2)
	spelled.Voters[0].Address = "[::1]:1"
	for name, c := range map[string]struct {
		members list.Members
		plan    Plan
	}{
		"another spelling of an address":   {spelled, AddServer("[0::1]:1", "")},
		"an id that was used before":       {used, AddAcceptor(5)},
		"an id far above the others":       {three, AddAcceptor(4 + maxIDGap + 1)},
		"the only voter":                   {one, Remove(1)},
		"a member that never was":          {three, Remove(4)},
		"the address of one that is gone":  {used, Move(5, "host:1")},
		"more acceptors than messages fit": {full(), AddAcceptor(100)},
		"a second witness":                 {witness, AddServer("new:1", protocol.KindWitness)},
		"a member of another kind":         {witness, AddServer("w:1", protocol.KindLearner)},
		"a witness that is to lead":        {witness, Promote(3)},
		"nobody that is promoted":          {witness, Promote(0)},
		"all but the witness":              {alone, Remove(1)},
	} {
		if _, done, err := c.plan(&c.members); !errors.Is(err, ErrConflict) || done {
			t.Errorf("%s: done %v, %v", name, done, err)
		}
	}
}

// full returns a cluster that began with one acceptor and has reached the maximum size.
func full() list.Members {
	m := members(1)
	for id := protocol.NodeID(2); id <= 1+MaxAdded; id++ {
		m.Learners, m.Next = append(m.Learners, protocol.Member{ID: id}), id+1
	}
	return m
}

func TestAPlanIsDoneWhenItsChangeIsDecided(t *testing.T) {
	for name, plan := range map[string]Plan{
		"add a server": AddServer("new:1", ""), "add a learner": AddServer("new:1", protocol.KindLearner),
		"add a witness": AddServer("new:1", protocol.KindWitness), "add an acceptor": AddAcceptor(4), "remove": Remove(2), "move": Move(3, "new:2"),
	} {
		m := members(1, 2, 3)
		c, done, err := plan(&m)
		if done || err != nil {
			t.Fatalf("%s: done %v, %v", name, done, err)
		}
		m.Voters, m.Learners, m.Next = c.Voters, c.Learners, c.Next
		if _, done, err := plan(&m); !done || err != nil {
			t.Errorf("%s, decided: done %v, %v", name, done, err)
		}
	}
}

func TestALearnerIsPromotedOnlyToRequestItsVote(t *testing.T) {
	m := members(1, 2, 3)
	m.Learners, m.Next = []protocol.Member{{ID: 4, Address: "n4:1", Kind: protocol.KindLearner}}, 5
	c, done, err := Promote(4)(&m)
	if want := (protocol.Member{ID: 4, Address: "n4:1"}); done || err != nil || len(c.Voters) != 3 || len(c.Learners) != 1 || c.Learners[0] != want {
		t.Fatalf("the change is %+v, done %v, %v", c, done, err)
	}
	m.Learners = c.Learners
	if _, done, err := Promote(4)(&m); !done || err != nil {
		t.Errorf("promoted: done %v, %v", done, err)
	}
	if c := Promotion(&m, 4); len(c.Voters) != 4 || len(c.Learners) != 0 {
		t.Errorf("its vote: %+v", c)
	}
}
