package proposer

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"paxos/internal/lab/testutil/size"
	"paxos/protocol"
)

// page is one page of an acceptor's promise.
type page struct {
	acceptor int
	promise  protocol.Promise
	junk     bool // of another ballot or from another store, so it must be ignored
}

func (p page) String() string {
	return fmt.Sprintf("%d:%d-%d", p.acceptor, p.promise.From, p.promise.Next)
}

func vote(i protocol.Instance, round int) protocol.Vote {
	return protocol.Vote{Ballot: protocol.Ballot{Round: uint64(round), Proposer: 7}, Instance: i, Value: valueOf(round, int(i))}
}

// promised returns a page with votes.
func promised(acceptor int, from, next, trim protocol.Instance, votes ...protocol.Vote) page {
	return page{acceptor: acceptor, promise: protocol.Promise{From: from, Next: next, Trim: trim, Votes: votes}}
}

// phase1Model is a reference model of phase 1. An acceptor's pages count once, and in order.
type phase1Model struct {
	next  map[int]protocol.Instance
	done  map[int]bool
	votes []protocol.Vote
	trim  protocol.Instance
}

func newPhase1Model() *phase1Model {
	return &phase1Model{next: map[int]protocol.Instance{1: 1, 2: 1, 3: 1}, done: map[int]bool{}}
}

// take returns the first instance of the page to request next from the acceptor, or 0 if none.
func (d *phase1Model) take(p page) protocol.Instance {
	if p.junk || d.done[p.acceptor] || p.promise.From != d.next[p.acceptor] {
		return 0
	}
	d.votes = append(d.votes, p.promise.Votes...)
	d.trim = max(d.trim, p.promise.Trim)
	d.next[p.acceptor] = p.promise.Next
	d.done[p.acceptor] = p.promise.Next == 0
	return p.promise.Next
}

func (d *phase1Model) leads() bool { return d.doneCount() >= 2 }

func (d *phase1Model) doneCount() (n int) {
	for _, done := range d.done {
		if done {
			n++
		}
	}
	return n
}

// proposes returns the values that rule 5 requires.
func (d *phase1Model) proposes() map[protocol.Instance]protocol.Value {
	best, last := map[protocol.Instance]protocol.Vote{}, protocol.Instance(0)
	for _, v := range d.votes {
		if old, ok := best[v.Instance]; !ok || old.Ballot.Less(v.Ballot) {
			best[v.Instance] = v
		}
		last = max(last, v.Instance)
	}
	choice := map[protocol.Instance]protocol.Value{}
	for i := d.trim + 1; i <= last; i++ {
		choice[i] = best[i].Value
	}
	return choice
}

// pageRun plays all sequences of pages, including repeated and lost ones. With the race
// detector, it plays every seventh.
type pageRun struct {
	t      *testing.T
	pages  []page
	length int
	walked int
	played int
	led    int
}

// walk plays every sequence with this prefix.
func (r *pageRun) walk(sequence []page) {
	d := newPhase1Model()
	for _, p := range sequence {
		d.take(p)
	}
	if len(sequence) == r.length || d.leads() {
		if r.walked++; r.walked%size.Stride(7) == 0 {
			r.play(sequence)
		}
		return
	}
	for _, p := range r.pages {
		r.walk(append(slices.Clip(sequence), p))
	}
}

func (r *pageRun) play(sequence []page) {
	r.played++
	p, d := preparing3(r.t, Config{}, newListModel()), newPhase1Model()
	p.Flush(0, new(protocol.Output))
	for _, next := range sequence {
		var out protocol.Output
		p.Step(0, r.sender(next), r.message(p, next), &out)
		p.Flush(0, &out)
		ask := d.take(next)
		if d.leads() != (p.state >= catchingUp) {
			r.t.Fatalf("after %v: %s, want leading %t", sequence, p.state, d.leads())
		}
		if d.leads() {
			r.led++
			r.wantProposed(sequence, p, d, &out)
			return
		}
		r.wantAsked(sequence, next.acceptor, ask, &out)
	}
}

func (r *pageRun) sender(p page) protocol.Sender {
	from := storeOf(p.acceptor)
	if p.junk && p.promise.Ballot.IsZero() {
		from.Store = 0xbad
	}
	return from
}

func (r *pageRun) message(p *Proposer, next page) *protocol.Promise {
	m := next.promise
	if m.Ballot.IsZero() {
		m.Ballot = p.Ballot()
	}
	return &m
}

// wantAsked checks that the acceptor is asked for
// its next page, and that nothing else is requested.
func (r *pageRun) wantAsked(sequence []page, acceptor int, from protocol.Instance, out *protocol.Output) {
	var asked []string
	for _, s := range out.Now {
		if m, ok := s.Msg.(*protocol.Prepare); ok {
			asked = append(asked, fmt.Sprintf("%d from %d", m.Target, m.From))
		}
	}
	var want []string
	if from != 0 {
		want = []string{fmt.Sprintf("%d from %d", acceptor, from)}
	}
	if !slices.Equal(asked, want) {
		r.t.Fatalf("after %v: asked %v, want %v", sequence, asked, want)
	}
}

// wantProposed checks that the proposed values follow from the pages that count.
// The proposer must not lead until its own list has reached the trim point.
func (r *pageRun) wantProposed(sequence []page, p *Proposer, d *phase1Model, out *protocol.Output) {
	if d.trim > 0 {
		if p.Leading() {
			r.t.Fatalf("after %v: leads before it caught up (rule 6)", sequence)
		}
		p.Applied(0, d.trim, nil, out)
		p.Flush(0, out)
	}
	got := map[protocol.Instance]protocol.Value{}
	for _, s := range out.Now {
		if m, ok := s.Msg.(*protocol.Accept); ok {
			got[m.Instance] = m.Value
		}
	}
	want := d.proposes()
	if !p.Leading() || len(got) != len(want) {
		r.t.Fatalf("after %v: %s, proposed %v, want %v", sequence, p.state, got, want)
	}
	for i, v := range want {
		if value, ok := got[i]; !ok || !bytes.Equal(value, v) {
			r.t.Fatalf("after %v: instance %d: proposed %q, want %q", sequence, i, value, v)
		}
	}
}

// TestEveryOrderOfPages covers every sequence in which the pages of three acceptors can
// arrive: in any order, repeated or lost, and mixed with pages of a lower ballot and of
// another store. Phase 1 must end with the last page of a majority, request exactly the
// next pages, and propose the values with the highest ballots in the pages that count.
func TestEveryOrderOfPages(t *testing.T) {
	low := promised(2, 1, 0, 0, vote(1, 3))
	low.promise.Ballot, low.junk = protocol.Ballot{Round: 1, Proposer: 1, Incarnation: 1}, true
	stranger := promised(1, 1, 0, 3, vote(2, 9))
	stranger.junk = true
	for _, c := range []struct {
		name   string
		length int
		pages  []page
	}{
		{"two pages each", 6, []page{
			promised(1, 1, 3, 0, vote(1, 1), vote(2, 3)), promised(1, 3, 0, 0, vote(3, 1)),
			promised(2, 1, 2, 0, vote(1, 2)), promised(2, 2, 0, 0, vote(3, 2)),
			promised(3, 1, 2, 0, vote(1, 3)), promised(3, 2, 0, 0, vote(2, 1), vote(4, 1)),
		}},
		{"a trim point that comes with a later page", 5, []page{
			promised(1, 1, 3, 0, vote(1, 1), vote(2, 1)), promised(1, 3, 0, 2, vote(4, 1)),
			promised(2, 1, 2, 1, vote(2, 2)), promised(2, 2, 0, 1), promised(3, 1, 0, 0, vote(1, 2), vote(3, 2)),
		}},
		{"three pages", 6, []page{
			promised(1, 1, 2, 0, vote(1, 2)), promised(1, 2, 3, 0, vote(2, 1)), promised(1, 3, 0, 0, vote(3, 3)), promised(2, 1, 0, 0, vote(2, 2)),
		}},
		{"with pages that must be ignored", 5, []page{
			promised(1, 1, 2, 0, vote(1, 1)), promised(1, 2, 0, 0, vote(2, 1)),
			promised(2, 1, 2, 0, vote(1, 2)), promised(2, 2, 0, 0), low, stranger,
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &pageRun{t: t, pages: c.pages, length: c.length}
			r.walk(nil)
			if r.led == 0 || r.led == r.played {
				t.Errorf("%d of %d lead", r.led, r.played)
			}
			t.Logf("%d sequences, %d of them lead", r.played, r.led)
		})
	}
}

// TestEveryPairOfConfigurations covers every pair of configurations of up to four voters and every
// set of promises, on both sides of the instance where the second configuration begins. Phase 1
// must end with a majority of each configuration that governs an instance above the trim point.
// At the small size, it covers every third set of promises.
func TestEveryPairOfConfigurations(t *testing.T) {
	const from = 3
	covered, cases := 0, 0
	for old := 1; old < 16; old++ {
		for latest := 1; latest < 16; latest++ {
			for trim := protocol.Instance(0); trim <= from; trim++ {
				for promises := 0; promises < 16; promises += size.Stride(3) {
					want := majorityOf(promises, latest) && (trim+1 >= from || majorityOf(promises, old))
					if got := endsPhase1(t, old, latest, from, trim, promises); got != want {
						t.Fatalf("old %04b, from %d on %04b, trim point %d: promises of %04b end phase 1: %t, want %t", old, from, latest, trim, promises, got, want)
					}
					cases++
					if want {
						covered++
					}
				}
			}
		}
	}
	t.Logf("%d cases, %d end phase 1", cases, covered)
}

func majorityOf(promises, voters int) bool {
	n, all := 0, 0
	for a := range 4 {
		all += voters >> a & 1
		n += promises & voters >> a & 1
	}
	return 2*n > all
}

func quorumOf(t *testing.T, set int) protocol.Quorum {
	var ids []protocol.NodeID
	for a := range 4 {
		if set>>a&1 == 1 {
			ids = append(ids, protocol.NodeID(a+1))
		}
	}
	q, err := protocol.NewQuorum(ids...)
	must(t, err)
	return q
}

// endsPhase1 reports whether the promises of a set
// of acceptors end phase 1 while the voters change.
func endsPhase1(t *testing.T, old, latest int, from, trim protocol.Instance, promises int) bool {
	m, err := protocol.NewMembership(1, protocol.Configuration{From: 1, Quorum: quorumOf(t, old)}, protocol.Configuration{From: from, Quorum: quorumOf(t, latest)})
	must(t, err)
	var bindings []protocol.StoreBinding
	for a := 1; a <= 4; a++ {
		bindings = append(bindings, protocol.StoreBinding{Acceptor: protocol.NodeID(a), Store: storeOf(a).Store})
	}
	self := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}}
	p := New(Config{Self: self, Quorum: m.All(), Incarnation: 1}, Restored{Pins: bindings}, newListModel())
	p.Configure(0, m)
	var out protocol.Output
	p.Tick(0, &out)
	at, _ := p.Deadline()
	p.Tick(at, &out)
	for a := 1; a <= 4; a++ {
		p.Step(at, storeOf(a), &protocol.PreVoteResponse{Round: 1, Granted: true}, &out)
	}
	if p.state != preparing {
		t.Fatalf("granted by all, but %s", p.state)
	}
	for a := 1; a <= 4; a++ {
		if promises>>(a-1)&1 == 1 {
			p.Step(at, storeOf(a), &protocol.Promise{Ballot: p.Ballot(), From: 1, Trim: trim}, &out)
		}
	}
	return p.state >= catchingUp
}
