package judge

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/lab/history"
	"paxos/internal/lab/testutil/size"
)

// exported writes a history for Elle and reads it again.
func exported(t rapid.TB, ops []history.Op, model string, perKey int64) []history.Op {
	var text bytes.Buffer
	if err := writeElle(&text, ops, model, perKey); err != nil {
		t.Fatalf("%v", err)
	}
	again, err := history.ReadEDN(&text)
	if err != nil || len(again) != len(ops) {
		t.Fatalf("%d lines for %d operations: %v", len(again), len(ops), err)
	}
	for i := range ops {
		if again[i].Index != ops[i].Index || again[i].Type != ops[i].Type || again[i].Process != ops[i].Process {
			t.Fatalf("operation %d was read as %+v", ops[i].Index, again[i])
		}
	}
	return again
}

// checkAsElle checks an exported history as Elle does, by cycles between transactions.
func checkAsElle(t rapid.TB, ops []history.Op) error {
	v, err := checkTransactions(ops)
	if err != nil {
		t.Fatalf("%v", err)
	}
	if v.Valid == Invalid {
		return errors.New(v.Explanation)
	}
	return nil
}

func TestElleSeesWhatTheJudgesSee(t *testing.T) {
	for _, c := range byHand {
		if strings.Contains(c.lines, "txn") {
			continue
		}
		for _, perKey := range []int64{1, 2, 16} {
			again := exported(t, parse(t, c.lines), Append, perKey)
			if err := checkAsElle(t, again); (err != nil) != (c.witness != nil) {
				t.Errorf("%s, %d entries a key: %v", c.name, perKey, err)
			}
			if v, err := Check(again, Append, 0); perKey == 16 && (err != nil || (v.Valid == Invalid) != (c.witness != nil)) {
				t.Errorf("%s, read again: %+v, %v", c.name, v, err)
			}
		}
	}
}

func TestElleJudgesAsTheJudgesDo(t *testing.T) {
	checkWithBothVerdicts(t, func(t *rapid.T) Validity {
		events := drawList(t)
		for range rapid.IntRange(0, 2).Draw(t, "spoils") {
			spoil(t, events)
		}
		ops := lines(events)
		v, err := Check(ops, Append, 0)
		must(t, err)
		if err := checkAsElle(t, exported(t, ops, Append, rapid.SampledFrom([]int64{1, 2, elleKey}).Draw(t, "entries a key"))); (err == nil) != (v.Valid == Valid) {
			t.Fatalf("verdict %v (%s), but the check of the transactions returned %v", v.Valid, v.Explanation, err)
		}
		return v.Valid
	})
}

// In a history of thousands of operations, one answer is stale by some appends.
// With the race detector, only the first of these histories is checked.
func TestAStaleLengthIsVisibleToElle(t *testing.T) {
	for _, behind := range size.FirstWithRace(1, []int64{20, 0, 1000}) {
		ops := longHistory(1500)
		pairs, err := history.Pairs(ops)
		must(t, err)
		for _, p := range pairs[2500:] {
			if p.Invoke.F == history.Read {
				p.End.Value = history.Length{Length: p.End.Value.(history.Length).Length - behind}
				break
			}
		}
		again := exported(t, ops, Append, elleKey)
		if err := checkAsElle(t, again); (err != nil) != (behind > 0) {
			t.Errorf("%d behind: %v", behind, err)
		}
		if v, err := Check(again, Auto, 0); err != nil || v.Model != Append || (v.Valid == Invalid) != (behind > 0) {
			t.Errorf("%d behind, read again: %+v, %v", behind, v, err)
		}
		var text bytes.Buffer
		if err := WriteElle(&text, ops, Append); err != nil || text.Len() > 400*len(ops) {
			t.Errorf("%d bytes for %d lines, %v", text.Len(), len(ops), err)
		}
	}
}

func TestARegisterIsReadAgainFromElle(t *testing.T) {
	exported(t, parse(t, "0 read; 0 ok nil"), Register, elleKey) // a run that was interrupted early
	for lines, want := range map[string]Validity{
		"0 read; 0 ok nil; 0 write 1; 0 ok 1; 1 read; 1 ok 1; 0 write 2; 0 info; 1 read; 1 fail": Valid,
		"0 write 1; 0 ok 1; 0 write 2; 0 ok 2; 1 read; 1 ok 1":                                   Invalid,
		"0 write 1; 0 ok 1; 1 read; 1 ok nil":                                                    Invalid,
		"0 read; 0 ok 5":                                                                         Invalid,
	} {
		v, err := Check(exported(t, parse(t, lines), Register, elleKey), Auto, 0)
		if err != nil || v.Valid != want || v.Model != Register {
			t.Errorf("%s: %+v, %v; want %v", lines, v, err, want)
		}
	}
}

// The outcome of every append to the lists in the middle is unknown.
func TestAStaleLengthIsVisibleAcrossUnknownAppends(t *testing.T) {
	for length, valid := range map[int]bool{5: false, 41: true} {
		var lines strings.Builder
		for i := range 41 {
			if i < 5 || i == 40 {
				fmt.Fprintf(&lines, "0 append %d; 0 ok {:appended-value %d :index %d}; ", 100+i, 100+i, i)
			} else {
				fmt.Fprintf(&lines, "%d append %d; %d info; ", i, 100+i, i)
			}
		}
		fmt.Fprintf(&lines, "1 read; 1 ok {:length %d}", length)
		again := exported(t, parse(t, lines.String()), Append, elleKey)
		if err := checkAsElle(t, again); (err == nil) != valid {
			t.Errorf("length %d: %v", length, err)
		}
	}
}
