package membership

import (
	"errors"
	"slices"
	"testing"

	"paxos/list"
	"paxos/protocol"
)

func TestOnlyOneOfThreeVotersIsRenewedAtATime(t *testing.T) {
	m := list.FirstMembers([]protocol.Member{{ID: 1, Address: "a"}, {ID: 2, Address: "b"}, {ID: 3, Address: "c", Kind: protocol.KindWitness}})
	c, _, err := Renew(3)(&m)
	if want := []protocol.Member{{ID: 4, Address: "c", Kind: protocol.KindWitness}}; err != nil || c.Check() != nil || len(c.Voters) != 2 || !slices.Equal(c.Learners, want) {
		t.Fatalf("%+v, %v", c, err)
	}
	m.Voters, m.Learners, m.Next = c.Voters, c.Learners, c.Next
	if _, done, err := Renew(3)(&m); !done || err != nil {
		t.Errorf("a repetition: done %t, %v", done, err)
	}
	if _, _, err := Renew(2)(&m); !errors.Is(err, ErrConflict) {
		t.Errorf("a second voter: %v", err)
	}
	if c, _, err := Renew(4)(&m); err != nil || !slices.Equal(protocol.IDs(c.Learners), []protocol.NodeID{5}) {
		t.Errorf("the new member: %+v, %v", c, err)
	}
}
