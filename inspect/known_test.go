package inspect

import (
	"strings"
	"testing"

	"paxos/protocol"
)

func TestOneStoreShowsTheDecisionsInItsLogAndNamesTheRest(t *testing.T) {
	one := storesOf(t, 1, func(_ int, m *maker) {
		m.vote(m.values(2))
		m.commit(&protocol.LearnedVotes{Mark: protocol.CommitMark{Ballot: testBallot, Span: protocol.Span{First: 2, Last: 2}}})
		m.vote(nil) // another value is decided
		m.commit(&protocol.Learned{Decision: protocol.Decision{Instance: 3, Value: m.values(1)}})
		m.vote(m.values(1))
	})
	s := one[0].Store()
	if *s.Applied != 1 || *s.Decided != 3 || s.List.Length != 3 || len(s.Unknown) != 1 || !strings.Contains(s.Unknown[0], "1 instance from 4 on") {
		t.Errorf("%+v, list %+v", s, s.List)
	}
	for index, want := range []string{"2 decided [] decided:01", "2 decided [] decided:01", "3 decided [] other: decided:2"} {
		e, err := ExplainIndex(one, uint64(index))
		if got := brief(t, e, err); got != want || len(e.Notes) > 0 {
			t.Errorf("index %d: %s, want %s; notes %q", index, got, want, e.Notes)
		}
	}
	if e, err := Explain(one, 4); err != nil || e.Verdict != VerdictOpen {
		t.Errorf("the last vote is %s: %v", e.Verdict, err)
	}
}
