package acceptor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/transcript/args"
	"paxos/protocol"
)

// After a restart, a trimmed vote still counts as a promise.
func TestARestoredVoteIsAPromise(t *testing.T) {
	a := start(t, Restored{Promised: args.Ballot("1.1"), Trim: 5,
		Votes: []protocol.Vote{{Ballot: args.Ballot("3.1"), Instance: 2}, {Ballot: args.Ballot("2.1"), Instance: 6}}})
	if a.Promised() != args.Ballot("3.1") {
		t.Errorf("promised %s, want 3.1", a.Promised())
	}
	if n := len(a.VotesAbove(0)); n != 1 {
		t.Errorf("%d votes, want 1", n)
	}
}

func TestAStoreThatCannotBeRightIsNotOpened(t *testing.T) {
	vote := func(i protocol.Instance, v string) protocol.Vote {
		return protocol.Vote{Ballot: args.Ballot("1.1"), Instance: i, Value: protocol.Value(v)}
	}
	nobody, storeless := self, self
	nobody.ID, storeless.Store = 0, 0
	for _, c := range []struct {
		name string
		cfg  Config
		r    Restored
		want string
	}{
		{"two values in one ballot", Config{Self: self}, Restored{Votes: []protocol.Vote{vote(1, "v"), vote(1, "w")}}, "two values for instance 1"},
		{"too many distant votes", Config{Self: self, MaxOpen: 1}, Restored{Votes: []protocol.Vote{vote(2, "v"), vote(11, "v")}}, "more than 1 above"},
		{"no store", Config{Self: storeless}, Restored{}, "no store"},
		{"no id", Config{Self: nobody}, Restored{}, "invalid id"},
		{"no acceptor", Config{Self: leader}, Restored{}, "does not vote"},
		{"negative limit", Config{Self: self, MaxOpen: -1}, Restored{}, "negative limit"},
	} {
		if _, err := New(c.cfg, c.r); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: error %v, want ...%s...", c.name, err, c.want)
		}
	}
}

func TestATwoFacedProposerIsCountedAndNamed(t *testing.T) {
	a := start(t, Restored{Promised: args.Ballot("1.1")})
	var out protocol.Output
	a.Step(0, leader, &protocol.Heartbeat{Ballot: args.Ballot("1.1"), Pins: ownBindings}, &out)
	for _, v := range []string{"v", "w", "x"} {
		a.Step(0, leader, &protocol.Accept{Ballot: args.Ballot("1.1"), Instance: 1, Value: protocol.Value(v)}, &out)
	}
	s := a.Stats()
	if s.Conflicts != 2 || s.Conflict == nil || !strings.Contains(s.Conflict.Error(), "rule 3") {
		t.Errorf("stats %+v", s)
	}
}

func TestTheTableRefusesWhatCannotHappen(t *testing.T) {
	for name, put := range map[string]func(*voteTable){
		"rule 2": func(table *voteTable) {
			table.put(&protocol.Voted{Vote: protocol.Vote{Ballot: args.Ballot("2.1"), Instance: 11}})
			table.put(&protocol.Voted{Vote: protocol.Vote{Ballot: args.Ballot("1.1"), Instance: 11}})
		},
		"rule 6": func(table *voteTable) {
			table.put(&protocol.Voted{Vote: protocol.Vote{Ballot: args.Ballot("1.1"), Instance: 10}})
		},
	} {
		func() {
			defer func() {
				if p, _ := recover().(string); !strings.Contains(p, name) {
					t.Errorf("%s: panic %q", name, p)
				}
			}()
			table := newVoteTable(10)
			put(&table)
		}()
	}
}

// Messages for other roles are ignored.
func TestMessagesForOthersChangeNothing(t *testing.T) {
	a := start(t, Restored{})
	for _, m := range []protocol.Message{&protocol.Submit{}, &protocol.Ask{}, &protocol.Accepted{}, &protocol.Promise{}, &protocol.Decided{}} {
		var out protocol.Output
		if a.Step(0, leader, m, &out); args.Output(&out) != "nothing" {
			t.Errorf("%s: %s", m.Type(), args.Output(&out))
		}
	}
}

// BenchmarkAcceptToVote measures a vote, including the
// response and trimming. A group commit has 64 votes.
func BenchmarkAcceptToVote(b *testing.B) {
	a := start(b, Restored{Promised: args.Ballot("1.1")})
	value := make(protocol.Value, 1200)
	var out protocol.Output
	b.ReportAllocs()
	m := &protocol.Accept{Ballot: args.Ballot("1.1"), Value: value}
	for n := 1; b.Loop(); n++ {
		m.Instance++
		a.Step(0, leader, m, &out)
		if n%64 == 0 {
			out.TakeHeld()
			out = protocol.Output{Records: out.Records[:0]}
		}
		if n%4096 == 0 {
			a.Trim(m.Instance - 512)
		}
	}
}

func TestTheWitnessAndTheOthersExchangeTheirTrimPoints(t *testing.T) {
	a := start(t, Restored{Promised: args.Ballot("1.1")})
	to := protocol.Peer{Role: protocol.RoleServer, ID: 3}
	told := func(now protocol.Time) (trims []protocol.Instance) {
		var out protocol.Output
		a.Step(now, leader, &protocol.Heartbeat{Ballot: args.Ballot("1.1"), Pins: ownBindings}, &out)
		for _, s := range out.Now {
			if ack, ok := s.Msg.(*protocol.HeartbeatAck); ok && s.Only == to {
				trims = append(trims, ack.Trim)
			}
		}
		return trims
	}
	if got := told(0); len(got) != 0 {
		t.Errorf("without a witness: %v", got)
	}
	a.Configure([]protocol.Member{{ID: 1}, {ID: 2}, {ID: 3, Kind: protocol.KindWitness}}, 4)
	a.Trim(7)
	second := protocol.Time(time.Second)
	for _, c := range []struct {
		at   protocol.Time
		want int
	}{{second, 1}, {second + 1, 0}, {2 * second, 1}} {
		if got := told(c.at); len(got) != c.want || c.want == 1 && got[0] != 7 {
			t.Errorf("at %d: %v, want %d reports of 7", c.at, got, c.want)
		}
	}
	a.Configure([]protocol.Member{{ID: 1, Kind: protocol.KindWitness}, {ID: 2}, {ID: 3}}, 4)
	to = protocol.Peer{} // all others
	if got := told(3 * second); len(got) != 1 || got[0] != 7 {
		t.Errorf("the witness itself: %v, want one report of 7", got)
	}
}

func TestAnswerOnlyAppliesToOneAcceptOfItsLeader(t *testing.T) {
	ballot := args.Ballot("1.1")
	owner := protocol.Peer{Role: protocol.RoleServer, ID: 1}
	rival := protocol.Peer{Role: protocol.RoleServer, ID: 2}
	for asker, want := range map[protocol.Peer][]protocol.Peer{
		owner: {owner, {}},
		rival: {{}}, // one message has both votes
	} {
		a := start(t, Restored{Promised: ballot})
		a.Step(0, leader, &protocol.Heartbeat{Ballot: ballot, Pins: ownBindings}, new(protocol.Output))
		a.AnswerOnly(asker)
		var out protocol.Output
		a.Step(0, leader, &protocol.Accept{Ballot: ballot, Instance: 1}, &out)
		a.Step(0, leader, &protocol.Accept{Ballot: ballot, Instance: 2}, &out)
		if len(out.Now) > 0 {
			t.Errorf("rule 1: %v did not wait for the disk", out.Now)
		}
		var got []protocol.Peer
		held := out.TakeHeld()
		for _, s := range held.Release() {
			got = append(got, s.Only)
		}
		if !slices.Equal(got, want) {
			t.Errorf("asked by %v: the votes go to %v, want %v", asker, got, want)
		}
	}
}
