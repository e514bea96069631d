package discovery

import (
	"testing"

	"paxos/protocol"
)

func TestTheSilentOnesAreNamedWhereTheyAreMissed(t *testing.T) {
	for _, c := range []struct {
		answer []bool
		want   string
	}{
		{nil, ""},
		{[]bool{true}, ""},
		{[]bool{false}, "no majority: 1 (a) does not answer"},
		{[]bool{true, false}, "no majority: 2 (b) does not answer"},
		{[]bool{true, true, false}, ""},
		{[]bool{true, false, false}, "no majority: 2 (b) and 3 (c) do not answer"},
		{[]bool{true, false, false, true}, "no majority: 2 (b) and 3 (c) do not answer"},
		{[]bool{false, false, false}, "no majority: 1 (a), 2 (b) and 3 (c) do not answer"},
	} {
		var v Voters
		for i, answers := range c.answer {
			v.Add(protocol.NodeID(i+1), string(rune('a'+i)), answers)
		}
		if got := v.NoMajority(); got != c.want {
			t.Errorf("%v: %q, want %q", c.answer, got, c.want)
		}
	}
}

func TestDataIsMissingOnlyWhileNoLeaderCanServe(t *testing.T) {
	const self = 1
	for _, c := range []struct {
		voters int // a bare majority of them answers
		leader protocol.NodeID
		leads  bool
		want   bool
	}{
		{3, 0, false, true},
		{3, self, false, true},
		{3, self, true, false},
		{3, 2, false, false},
		{5, 0, false, true},
		{5, self, false, false}, // it may catch up from another voter
	} {
		v := Voters{Witness: true}
		for i := range c.voters {
			v.Add(protocol.NodeID(i+1), "address", i <= c.voters/2)
		}
		if got := v.MissingDataAt(self, c.leader, c.leads); (got != "") != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
