package acceptor

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/lab/testutil/size"
	"paxos/internal/lab/transcript/args"
	"paxos/protocol"
)

// model is an acceptor as in the papers: two maps, without optimizations, bounds or pages.
type model struct {
	promised protocol.Ballot
	vouched  protocol.Ballot // zero if the last Heartbeat did not know this store
	restored protocol.Ballot // may be missing from the log, so it is recorded again
	trim     protocol.Instance
	votes    map[protocol.Instance]protocol.Vote
}

func newModel(r Restored) *model {
	w := &model{promised: r.Promised, restored: r.Promised, trim: r.Trim, votes: map[protocol.Instance]protocol.Vote{}}
	for _, v := range r.Votes {
		w.votes[v.Instance] = v
		if w.promised.Less(v.Ballot) {
			w.promised = v.Ballot
		}
	}
	return w.forget(r.Trim)
}

func (w *model) forget(upTo protocol.Instance) *model {
	w.trim = max(w.trim, upTo)
	maps.DeleteFunc(w.votes, func(i protocol.Instance, _ protocol.Vote) bool { return i <= w.trim })
	return w
}

func (w *model) step(m protocol.Message, out *protocol.Output) {
	switch m := m.(type) {
	case *protocol.Prepare:
		w.prepare(m, out)
	case *protocol.Accept:
		w.accept(m, out)
	case *protocol.Heartbeat:
		if m.Ballot.Less(w.promised) {
			answer(out, &protocol.Nack{Ballot: m.Ballot, Promised: w.promised})
		} else {
			if w.vouched = (protocol.Ballot{}); len(m.Pins) > 0 {
				w.vouched = m.Ballot
			}
			answer(out, &protocol.HeartbeatAck{Ballot: m.Ballot, Round: m.Round, Applied: w.trim, Trim: w.trim})
		}
	}
}

// answer sends a response to the leader, because only the leader asks.
func answer(out *protocol.Output, m protocol.Message) {
	out.Now = append(out.Now, protocol.Send{To: protocol.GroupProposers, Only: leader.Peer, Msg: m})
}

func (w *model) prepare(m *protocol.Prepare, out *protocol.Output) {
	if m.Target != 0 && m.Target != self.ID {
		return
	}
	if m.Ballot.Less(w.promised) {
		answer(out, &protocol.Nack{Ballot: m.Ballot, Promised: w.promised})
		return
	}
	var records []protocol.Record
	if w.promised != m.Ballot || w.restored == m.Ballot {
		w.restored = protocol.Ballot{}
		w.promised, records = m.Ballot, []protocol.Record{&protocol.Promised{Ballot: m.Ballot}}
	}
	p := &protocol.Promise{Ballot: m.Ballot, From: m.From, Trim: w.trim, Pins: []protocol.StoreBinding{{Acceptor: self.ID, Store: self.Store}}}
	for _, i := range slices.Sorted(maps.Keys(w.votes)) {
		if i >= m.From {
			p.Votes = append(p.Votes, w.votes[i])
		}
	}
	out.Persist(records, protocol.Send{To: protocol.GroupProposers, Only: leader.Peer, Msg: p})
}

func (w *model) accept(m *protocol.Accept, out *protocol.Output) {
	vote := protocol.Vote{Ballot: m.Ballot, Instance: m.Instance, Value: m.Value}
	held, voted := w.votes[m.Instance]
	var rec protocol.Record
	switch {
	case m.Ballot.Less(w.promised):
		answer(out, &protocol.Nack{Ballot: m.Ballot, Promised: w.promised})
		return
	case m.Instance <= w.trim:
		out.Now = append(out.Now, protocol.Send{To: protocol.GroupLearners, Only: leader.Peer,
			Msg: &protocol.Trimmed{Trim: w.trim, Applied: w.trim}})
		return
	case w.vouched != m.Ballot && !(voted && held.Ballot == m.Ballot):
		return
	case voted && held.Ballot == m.Ballot && string(held.Value) != string(m.Value):
		return
	case !voted || held.Ballot != m.Ballot:
		w.promised, w.votes[m.Instance], rec = m.Ballot, vote, &protocol.Voted{Vote: vote}
	}
	out.PersistOne(rec, protocol.GroupLearners,
		&protocol.Accepted{Ballot: m.Ballot, Spans: []protocol.Span{{First: m.Instance, Last: m.Instance}}})
}

// same passes m to both and fails the test unless their messages,
// records and states are the same. It returns the records.
func same(t rapid.TB, a *Acceptor, w *model, m protocol.Message) []protocol.Record {
	before := a.Promised()
	var got, want protocol.Output
	a.Step(0, leader, m, &got)
	w.step(m, &want)
	if g, w := args.Output(&got), args.Output(&want); g != w {
		t.Fatalf("%s %+v\ngot:\n%swant:\n%s", m.Type(), m, g, w)
	}
	if a.Promised().Less(before) {
		t.Fatalf("rule 2: promise went down from %s to %s", before, a.Promised())
	}
	sameState(t, a, w)
	return got.Records
}

func sameState(t rapid.TB, a *Acceptor, w *model) {
	var want []string
	for _, i := range slices.Sorted(maps.Keys(w.votes)) {
		want = append(want, fmt.Sprint(w.votes[i]))
	}
	var got []string
	for _, v := range a.VotesAbove(0) {
		got = append(got, fmt.Sprint(v))
	}
	if a.Promised() != w.promised || a.TrimPoint() != w.trim || !slices.Equal(got, want) || a.Stats().Open != len(want) {
		t.Fatalf("promised %s trim %d votes %v, want %s %d %v", a.Promised(), a.TrimPoint(), got, w.promised, w.trim, want)
	}
}

func start(t rapid.TB, r Restored) *Acceptor {
	a, err := New(Config{Self: self, PageBytes: 16 << 10}, r)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// This test covers all combinations of the promised ballot, the ballot vouched for by a
// Heartbeat, the votes in the log, the trim point, and a message's ballot, instance and value.
func TestEveryRelationOfPromiseBallotInstanceAndLog(t *testing.T) {
	ballots := []protocol.Ballot{{}, args.Ballot("1.1"), args.Ballot("1.2"), args.Ballot("2.1")}
	cases := 0
	for _, promised := range ballots {
		for _, vote1 := range ballots {
			for _, vote3 := range ballots {
				for trim := range protocol.Instance(5) {
					r := restored(promised, vote1, vote3, trim)
					for _, vouched := range ballots {
						cases = everyMessage(t, r, vouched, ballots[1:], cases)
					}
				}
			}
		}
	}
	t.Logf("%d cases", cases)
}

// everyMessage passes each message to an acceptor restored from r, after a Heartbeat
// with the ballot vouched, unless that is zero. At the small size, it leaves out
// four of five messages. It adds the number of messages to cases.
func everyMessage(t *testing.T, r Restored, vouched protocol.Ballot, ballots []protocol.Ballot, cases int) int {
	for _, b := range ballots {
		for _, m := range messages(b) {
			if cases++; cases%size.Stride(5) != 0 {
				continue
			}
			a, w := start(t, r), newModel(r)
			if !vouched.IsZero() {
				same(t, a, w, &protocol.Heartbeat{Ballot: vouched, Pins: ownBindings})
			}
			same(t, a, w, m)
		}
	}
	return cases
}

func restored(promised, vote1, vote3 protocol.Ballot, trim protocol.Instance) Restored {
	r := Restored{Promised: promised, Trim: trim}
	for i, b := range map[protocol.Instance]protocol.Ballot{1: vote1, 3: vote3} {
		if !b.IsZero() {
			r.Votes = append(r.Votes, protocol.Vote{Ballot: b, Instance: i, Value: protocol.Value("v")})
		}
	}
	return r
}

func messages(b protocol.Ballot) []protocol.Message {
	list := []protocol.Message{&protocol.Heartbeat{Ballot: b, Round: 7}}
	for i := protocol.Instance(1); i <= 4; i++ {
		list = append(list, &protocol.Prepare{Ballot: b, From: i}, &protocol.Prepare{Ballot: b, From: i, Target: self.ID},
			&protocol.Prepare{Ballot: b, From: i, Target: self.ID + 1},
			&protocol.Accept{Ballot: b, Instance: i, Value: protocol.Value("v")},
			&protocol.Accept{Ballot: b, Instance: i, Value: protocol.Value("w")})
	}
	return list
}

// In long random runs, the ring buffer grows, wraps and
// is trimmed. It must always agree with the model's maps.
func TestALongLifeAgreesWithTheModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, w := start(t, Restored{}), newModel(Restored{})
		for range rapid.IntRange(1, 200).Draw(t, "steps") {
			b := protocol.Ballot{Round: rapid.Uint64Range(1, 3).Draw(t, "round"), Proposer: 1, Incarnation: 1}
			i := w.trim + protocol.Instance(rapid.IntRange(1, 300).Draw(t, "instance"))
			switch rapid.IntRange(0, 9).Draw(t, "what") {
			case 0:
				same(t, a, w, &protocol.Prepare{Ballot: b, From: i})
			case 1:
				to := w.trim + protocol.Instance(rapid.IntRange(0, 100).Draw(t, "trim"))
				a.Trim(to)
				sameState(t, a, w.forget(to))
			case 2:
				same(t, a, w, &protocol.Accept{Ballot: b, Instance: w.trim, Value: protocol.Value("v")})
			case 3:
				bindings := rapid.SampledFrom([][]protocol.StoreBinding{ownBindings, ownBindings, nil}).Draw(t, "pins")
				same(t, a, w, &protocol.Heartbeat{Ballot: b, Pins: bindings})
			default:
				v := rapid.SampledFrom([]string{"v", "w"}).Draw(t, "value")
				same(t, a, w, &protocol.Accept{Ballot: b, Instance: i, Value: protocol.Value(v)})
			}
		}
	})
}

// Consecutive pages, with votes of any size, must add
// up to the whole promise and stay within the budget.
func TestPagesJoinToTheWholePromise(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := Restored{Trim: protocol.Instance(rapid.IntRange(0, 5).Draw(t, "trim"))}
		for i := range rapid.IntRange(0, 40).Draw(t, "votes") {
			size := rapid.IntRange(0, 400).Draw(t, "size")
			r.Votes = append(r.Votes, protocol.Vote{Ballot: args.Ballot("1.1"), Instance: protocol.Instance(1 + 2*i), Value: make(protocol.Value, size)})
		}
		budget := rapid.IntRange(100, 9000).Draw(t, "budget")
		a, err := New(Config{Self: self, PageBytes: budget}, r)
		if err != nil {
			t.Fatal(err)
		}
		var got []protocol.Vote
		for from := protocol.Instance(1); from != 0; {
			from = readPages(t, a, from, budget, &got)
		}
		if fmt.Sprint(got) != fmt.Sprint(a.VotesAbove(0)) {
			t.Fatalf("pages join to %d votes, want %d", len(got), len(a.VotesAbove(0)))
		}
	})
}

func readPages(t rapid.TB, a *Acceptor, from protocol.Instance, budget int, got *[]protocol.Vote) protocol.Instance {
	var out protocol.Output
	a.Step(0, leader, &protocol.Prepare{Ballot: args.Ballot("5.1"), From: from, Target: self.ID}, &out)
	held := out.TakeHeld()
	burst := 0
	for _, send := range held.Release() {
		size := len(protocol.AppendMessage(nil, 1, self, send.Msg)) - protocol.FrameOverhead
		page := send.Msg.(*protocol.Promise)
		if page.From != from || size > budget && len(page.Votes) > 1 {
			t.Fatalf("page from %d of %d bytes and %d votes, want from %d and %d bytes", page.From, size, len(page.Votes), from, budget)
		}
		if burst += size; burst > promiseBurst && len(page.Votes) > 1 {
			t.Fatalf("burst of %d bytes", burst)
		}
		if _, _, err := protocol.DecodeMessage(1, protocol.AppendMessage(nil, 1, self, page)); err != nil {
			t.Fatal(err)
		}
		*got = append(*got, page.Votes...)
		from = page.Next
	}
	return from
}
