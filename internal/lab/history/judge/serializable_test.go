package judge

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/edn"
)

// checkTransactions checks transactions by their dependencies, even if each uses only one key.
func checkTransactions(ops []history.Op) (*Verdict, error) {
	pairs, err := history.Pairs(ops)
	if err != nil {
		return nil, err
	}
	c := checking{verdict: new(Verdict), names: valueNumbers{}}
	return c.verdict, c.transactions(actions(ops, pairs))
}

func add(key, value int64) edn.Vector { return edn.Vector{stepAppend, key, value} }

func get(key int64, list ...int64) edn.Vector { return edn.Vector{stepRead, key, edn.Ints(list)} }

// done returns a transaction that takes effect between two times.
func done(begin, end int, steps ...edn.Vector) event {
	var asked, answered edn.Vector
	for _, s := range steps {
		answered = append(answered, s)
		if s[0] == stepRead {
			s = edn.Vector{stepRead, s[1], nil}
		}
		asked = append(asked, s)
	}
	return event{op: history.Op{F: history.Txn, Value: asked}, answer: answered, outcome: history.OK, begin: begin, end: end}
}

func with(e event, outcome history.Type) event {
	e.outcome = outcome
	return e
}

func TestTransactionsMadeByHand(t *testing.T) {
	const unknown, failed = history.Info, history.Fail
	for _, c := range []struct {
		name string
		txns []event
		want string // part of the explanation; "" if the history is strictly serializable
	}{
		{"appends and a read", []event{done(1, 2, add(1, 1)), done(3, 4, add(1, 2)), done(5, 6, get(1, 1, 2))}, ""},
		{"concurrent appends in either order", []event{done(1, 9, add(1, 1)), done(1, 9, add(1, 2)), done(10, 11, get(1, 2, 1))}, ""},
		{"a stale read", []event{done(1, 2, add(1, 1)), done(3, 4, add(1, 2)), done(5, 6, get(1, 1)), done(7, 8, get(1, 1, 2))}, "cycle"},
		{"a stale read of a list that is never read again", []event{done(1, 2, add(1, 1)), done(3, 4, get(1))}, "cycle"},
		{"a lost append", []event{done(1, 2, add(1, 1)), done(3, 4, add(1, 2)), done(5, 6, get(1, 2))}, "cycle"},
		{"appends against real time", []event{done(1, 2, add(1, 1)), done(3, 4, add(1, 2)), done(5, 6, get(1, 2, 1))}, "cycle"},
		{"write skew", []event{done(1, 9, get(1), add(2, 1)), done(1, 9, get(2), add(1, 1)), done(10, 11, get(1, 1), get(2, 1))}, "cycle"},
		{"a fractured read", []event{done(1, 2, add(1, 1), add(2, 1)), done(3, 4, get(1, 1), get(2))}, "cycle"},
		{"a long fork", []event{done(1, 20, add(1, 1)), done(1, 20, add(2, 1)), done(1, 20, get(1, 1), get(2)), done(1, 20, get(1), get(2, 1))}, "cycle"},
		{"circular reads", []event{done(1, 9, add(1, 1), get(2, 1)), done(1, 9, add(2, 1), get(1, 1))}, "cycle"},
		{"an unknown one that took effect late", []event{with(done(1, 2, add(1, 1)), unknown), done(3, 4, get(1)), done(5, 6, get(1, 1))}, ""},
		{"an unknown one that never took effect", []event{with(done(1, 2, add(1, 1)), unknown), done(3, 4, get(1))}, ""},
		{"an unknown one that came and went", []event{with(done(1, 2, add(1, 1)), unknown), done(3, 4, get(1, 1)), done(5, 6, get(1))}, "cycle"},
		{"a failed one that took effect", []event{with(done(1, 2, add(1, 1)), failed), done(3, 4, get(1, 1))}, "G1a"},
		{"half of a transaction", []event{done(1, 9, add(1, 1), add(1, 2)), done(1, 9, get(1, 1)), done(10, 11, get(1, 1, 2))}, "G1b"},
		{"one that reads its own", []event{done(1, 2, add(1, 1)), done(3, 4, get(1, 1), add(1, 2), get(1, 1, 2), add(1, 3)), done(5, 6, get(1, 1, 2, 3))}, ""},
		{"one that does not read its own", []event{done(1, 2, add(1, 1), get(1))}, "own appends"},
		{"one that reads two things", []event{done(1, 9, add(1, 1)), done(1, 9, get(1), get(1, 1))}, "internal"},
		{"a fork", []event{done(1, 9, add(1, 1)), done(1, 9, add(1, 2)), done(1, 9, get(1, 1)), done(1, 9, get(1, 2, 1))}, "incompatible"},
		{"twice the same", []event{done(1, 2, add(1, 1)), done(3, 4, get(1, 1, 1))}, "duplicate"},
		{"never appended", []event{done(3, 4, get(1, 7))}, "made up"},
	} {
		v, err := checkTransactions(lines(c.txns))
		if err != nil || (v.Valid == Valid) != (c.want == "") || !strings.Contains(v.Explanation, c.want) || (len(v.Witness) == 0) != (c.want == "") {
			t.Errorf("%s: %+v, %v, want %q", c.name, v, err, c.want)
		}
	}
	if _, err := checkTransactions(lines([]event{done(1, 2, add(1, 1)), done(3, 4, add(1, 1))})); !errors.Is(err, ErrHistory) {
		t.Errorf("the same element twice: %v", err)
	}
}

func TestTransactionsOnSeveralListsAreJudgedTogether(t *testing.T) {
	for what, lines := range map[string]string{
		"write skew":       "0 txn [[:r 1 nil] [:append 2 1]]; 1 txn [[:r 2 nil] [:append 1 1]]; 0 ok [[:r 1 []] [:append 2 1]]; 1 ok [[:r 2 []] [:append 1 1]]",
		"a fractured read": "0 txn [[:append 1 1] [:append 2 1]]; 0 ok [[:append 1 1] [:append 2 1]]; 1 txn [[:r 1 nil] [:r 2 nil]]; 1 ok [[:r 1 [1]] [:r 2 []]]",
	} {
		if v, err := Check(parse(t, lines), Auto, 0); err != nil || v.Valid != Invalid || v.Model != Append || len(v.Witness) != 4 {
			t.Errorf("%s: %+v, %v", what, v, err)
		}
	}
	const good = "0 txn [[:r 1 nil] [:append 1 2]]; 0 ok [[:r 1 nil] [:append 1 2]]"
	if v, err := Check(parse(t, good), Auto, 0); err != nil || v.Valid != Valid {
		t.Errorf("%+v, %v", v, err)
	}
	if v, err := Check(parse(t, good), Register, 0); !errors.Is(err, ErrHistory) {
		t.Errorf("as registers: %+v, %v", v, err)
	}
}

// serial executes random transactions one after another, each at a time between
// its start and its end, and returns them with their answers.
func serial(rng *rand.Rand, n int) (txns []event) {
	lists := map[int64][]int64{}
	for i := range n {
		var steps []edn.Vector
		for m := range 1 + rng.IntN(4) {
			key, value := rng.Int64N(3), int64(10*i+m)
			if rng.IntN(2) == 0 {
				lists[key] = append(slices.Clone(lists[key]), value)
				steps = append(steps, add(key, value))
			} else {
				steps = append(steps, get(key, lists[key]...))
			}
		}
		e := done(10*i-rng.IntN(40), 10*i+1+rng.IntN(40), steps...)
		if rng.IntN(10) == 0 {
			e.outcome = history.Info
		}
		txns = append(txns, e)
	}
	return txns
}

func TestSerialTransactionsAreGood(t *testing.T) {
	for seed := range uint64(300) {
		if v, err := checkTransactions(lines(serial(rand.New(rand.NewPCG(seed, 1)), 60))); err != nil || v.Valid != Valid {
			t.Fatalf("seed %d: %+v, %v", seed, v, err)
		}
	}
}

// A read that misses one append is always found if it began after that append had ended.
func TestAnyTransactionWithAStaleReadIsFound(t *testing.T) {
	found := 0
	for seed := range uint64(300) {
		txns := serial(rand.New(rand.NewPCG(seed, 2)), 60)
		if !makeStale(txns) {
			continue
		}
		found++
		if v, err := checkTransactions(lines(txns)); err != nil || v.Valid != Invalid {
			t.Fatalf("seed %d: a stale read was not found: %+v, %v", seed, v, err)
		}
	}
	if found < 100 {
		t.Errorf("only %d histories could be made stale", found)
	}
}

// makeStale removes the last element from the list of a transaction with a single read that
// began after the append of that element had ended. It returns false if there is none.
func makeStale(txns []event) bool {
	ended := map[int64]int{} // ends of successful appends, by value
	for _, e := range txns {
		for _, step := range e.answer.(edn.Vector) {
			if v, ok := step.(edn.Vector)[2].(int64); ok && e.outcome == history.OK {
				ended[v] = e.end
			}
		}
	}
	for _, e := range txns {
		steps := e.answer.(edn.Vector)
		list, _ := steps[0].(edn.Vector)[2].(edn.Ints)
		if e.outcome != history.OK || len(steps) != 1 || len(list) == 0 {
			continue
		}
		if end, ok := ended[list[len(list)-1]]; ok && end < e.begin {
			steps[0].(edn.Vector)[2] = list[:len(list)-1]
			return true
		}
	}
	return false
}
