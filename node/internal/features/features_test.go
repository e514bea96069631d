package features

import (
	"errors"
	"strings"
	"testing"
	"time"

	"paxos/protocol"
)

var members = []protocol.Member{{ID: 1}, {ID: 2}, {ID: 3, Address: "n3:5000"}}

func server(id protocol.NodeID) protocol.Peer {
	return protocol.Peer{Role: protocol.RoleServer, ID: id}
}

// missing is the answer of an earlier release.
var missing = &protocol.Piece{Kind: protocol.BlobChunk, Number: chunk}

func TestAMemberCountsWithItsOwnAnswerOrElseTheLowestMemory(t *testing.T) {
	for name, c := range map[string]struct {
		first, second, third Levels
		want                 string
	}{
		"all answer":              {Levels{1: Own, 3: 0}, Levels{2: Own}, Levels{3: Own}, ""},
		"one is old":              {Levels{1: Own, 3: Own}, Levels{2: Own}, ReadAnswer(3, missing), "upgrade member 3 (n3:5000)"},
		"one is remembered":       {Levels{1: Own}, Levels{2: Own, 3: Own}, nil, ""},
		"one was downgraded":      {Levels{1: Own, 3: 0}, Levels{2: Own, 3: Own}, nil, "upgrade member 3"},
		"one has never been seen": {Levels{1: Own}, Levels{2: Own}, nil, "member 3 (n3:5000) has never reported"},
	} {
		var check Check
		for i, answer := range []Levels{c.first, c.second, c.third} {
			if answer != nil {
				check.Add(protocol.NodeID(i+1), answer)
			}
		}
		if err := check.Result(members, Retention); (err == nil) != (c.want == "") || err != nil && (!errors.Is(err, ErrUnsupported) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestATableNoticesADowngrade(t *testing.T) {
	table, out := NewTable(server(1), Own, Levels{2: Own, 9: Own}.Encode()), new(protocol.Output)
	all := func() []protocol.Member { return members }
	if !table.Step(1, protocol.Sender{Peer: server(3)}, table.Question(server(1)), all, out) || ReadAnswer(1, out.Now[0].Msg)[3] != Own {
		t.Fatalf("answers: %+v", out.Now)
	}
	for _, c := range []struct {
		after time.Duration
		asked int
	}{{time.Second, 1}, {longestPause, 2}} {
		out.Now = nil
		if table.Ask(protocol.Time(c.after), members, out); len(out.Now) != c.asked {
			t.Errorf("after %v: %d questions, want %d", c.after, len(out.Now), c.asked)
		}
	}
	table.Step(2, protocol.Sender{Peer: server(3)}, missing, all, out)
	if saved := Decode(table.TakeUnsaved()); len(saved) != 3 || saved[2] != Own || saved[3] != 0 || table.TakeUnsaved() != nil {
		t.Errorf("saved %v", saved)
	}
}

func TestAnAcceptorIsAskedAgainOnceALevelIsRequired(t *testing.T) {
	other := protocol.Peer{Role: protocol.RoleAcceptor, ID: 2}
	table := NewTable(protocol.Peer{Role: protocol.RoleAcceptor, ID: 1}, Own, nil)
	members := func() []protocol.Member { return []protocol.Member{{ID: 1}, {ID: 2}} }
	for _, want := range []bool{false, true} { // its first report may be from before a downgrade
		var out protocol.Output
		table.Step(1, protocol.Sender{Peer: other}, table.Question(protocol.Peer{}), members, &out)
		if got := table.Admits(other, Own, &out); got != want {
			t.Errorf("admitted: %v, want %v", got, want)
		}
	}
}
