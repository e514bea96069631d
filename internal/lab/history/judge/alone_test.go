package judge

import (
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"pgregory.net/rapid"

	"paxos/internal/lab/history"
)

// listModel is a plain porcupine model of the list, without the optimizations of
// this package. It takes the operations as they are in the history, including
// appends with unknown positions and outcomes.
func listModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) {
			s := input.(*seen)
			list := []rune(state.(string)) // each value is a rune
			if s.appends() {
				list = append(list, rune(s.op.value))
			}
			return s.impossible == "" && fits(s, list), string(list)
		},
	}
}

func fits(s *seen, list []rune) bool {
	if s.appends() && s.op.length == 0 {
		return true
	}
	if s.op.length != int64(len(list)) {
		return false
	}
	for i, v := range s.state {
		if rune(v) != list[i] {
			return false
		}
	}
	found := s.op.index < s.op.length
	if s.f == history.Read && s.state == nil {
		return s.op.found == found && (!found || rune(s.op.value) == list[s.op.index])
	}
	return true
}

// observed returns the operations of a history as the judges see them.
func observed(t *rapid.T, ops []history.Op) []seen {
	pairs, err := history.Pairs(ops)
	must(t, err)
	all, err := observe(actions(ops, pairs), valueNumbers{})
	must(t, err)
	return all
}

func porcupineAlone(t *rapid.T, ops []history.Op) bool {
	all := observed(t, ops)
	var some []porcupine.Operation
	for i := range all {
		if s := &all[i]; !s.refused {
			some = append(some, porcupine.Operation{ClientId: i, Input: s, Call: s.call, Return: s.ret})
		}
	}
	return porcupine.CheckOperations(listModel(), some)
}

// event is an operation of a random history. It takes effect between its start and its end.
type event struct {
	op         history.Op
	answer     any
	outcome    history.Type
	begin, end int
}

// lines converts events to a history.
func lines(events []event) []history.Op {
	type line struct {
		at int
		op history.Op
	}
	var all []line
	for i, e := range events {
		begin := e.op
		begin.Type, begin.Process = history.Invoke, i
		all = append(all, line{e.begin, begin})
		end := begin
		if end.Type = e.outcome; end.Type == history.OK {
			end.Value = e.answer
		}
		if end.Type != history.Info {
			all = append(all, line{max(e.begin, e.end), end})
		}
	}
	slices.SortStableFunc(all, func(a, b line) int { return a.at - b.at })
	ops := make([]history.Op, len(all))
	for i, l := range all {
		ops[i] = l.op
		ops[i].Index = i
	}
	return ops
}

// drawList returns a random linearizable history: the operations take effect one after another,
// and their durations overlap. An answer has the complete list, a position, or nothing.
func drawList(t *rapid.T) []event {
	around := rapid.SampledFrom([]int{0, 4, 12, 25, 45})
	var list history.List
	var events []event
	for i := range rapid.IntRange(3, 9).Draw(t, "operations") {
		e := event{begin: 10*i - around.Draw(t, "before"), end: 10*i + around.Draw(t, "after"), outcome: history.OK}
		if rapid.Bool().Draw(t, "append") {
			v := int64(100 + i)
			e.op = history.Op{F: history.Append, Value: v}
			e.outcome = rapid.SampledFrom([]history.Type{history.OK, history.OK, history.Info, history.Fail}).Draw(t, "outcome")
			if e.outcome == history.OK || e.outcome == history.Info && rapid.Bool().Draw(t, "done") {
				list = append(slices.Clone(list), v)
			}
			e.answer = rapid.SampledFrom([]any{v, nil, history.Appended{Value: v, Index: int64(len(list)) - 1}, history.Appended{Value: v, Index: history.Unknown, State: list}}).Draw(t, "answer")
		} else {
			e.op = history.Op{F: history.Read}
			entry := history.Entry{Index: rapid.Int64Range(0, 3).Draw(t, "index"), Length: int64(len(list))}
			if entry.Found = entry.Index < entry.Length; entry.Found {
				entry.Value = list[entry.Index]
			}
			e.answer = rapid.SampledFrom([]any{append(history.List{}, list...), entry}).Draw(t, "answer")
		}
		events = append(events, e)
	}
	return events
}

// spoil changes an event, possibly without an observable difference.
func spoil(t *rapid.T, events []event) {
	e := &events[rapid.IntRange(0, len(events)-1).Draw(t, "spoiled")]
	switch rapid.IntRange(0, 5).Draw(t, "how") {
	case 0:
		e.begin, e.end = e.begin-30, e.end-30
	case 1:
		e.begin, e.end = e.begin+30, e.end+30
	case 2:
		other := events[rapid.IntRange(0, len(events)-1).Draw(t, "other")]
		if other.op.F == history.Read && e.op.F == history.Read {
			e.answer = other.answer
		}
	case 3:
		if list, ok := e.answer.(history.List); ok && len(list) > 1 {
			list = slices.Clone(list)
			list[0], list[len(list)-1] = list[len(list)-1], list[0]
			e.answer = list
		}
	case 4:
		if a, ok := e.answer.(history.Appended); ok && a.Index >= 0 {
			a.Index += rapid.Int64Range(-a.Index, 1).Draw(t, "shift")
			e.answer = a
		}
	}
}

// TestListsAreJudgedAsPorcupineAloneDoes compares the judges with each other, and with porcupine,
// which checks the unmodified history. By porcupine's verdict, a witness must not be
// linearizable when the other appends are weak, and no smaller witness may exist.
func TestListsAreJudgedAsPorcupineAloneDoes(t *testing.T) {
	checkWithBothVerdicts(t, func(t *rapid.T) Validity {
		events := drawList(t)
		for range rapid.IntRange(1, 3).Draw(t, "spoils") {
			spoil(t, events)
		}
		ops := lines(events)
		v, err := Check(ops, Append, 0)
		must(t, err)
		if want := porcupineAlone(t, ops); (v.Valid == Valid) != want || v.Valid == Unknown {
			t.Fatalf("verdict %v (%s), want porcupine's: %v", v.Valid, v.Explanation, want)
		}
		if a := arrange(observed(t, ops)); a.impossible == "" {
			window := rapid.Int64Range(1, 4).Draw(t, "window")
			if one, other := searchList(a.ops, a.final, 0, window) == Valid, inOrder(a.ops, a.final); one != other {
				t.Fatalf("with windows of %d, porcupine returns %t, the other judge %t", window, one, other)
			}
		}
		if v.Valid == Invalid {
			smallest(t, ops, v.Witness)
		}
		return v.Valid
	})
}

// smallest checks with porcupine that a witness is not linearizable, and that it
// is without any one of its operations.
func smallest(t *rapid.T, ops []history.Op, w Witness) {
	strong := map[int]bool{}
	for _, o := range w {
		if o.Type == history.Invoke {
			strong[o.Process] = true
		}
	}
	if porcupineAlone(t, soften(ops, strong)) {
		t.Fatalf("the witness is linearizable:\n%s", w.Table())
	}
	for p := range strong {
		delete(strong, p)
		if !porcupineAlone(t, soften(ops, strong)) {
			t.Fatalf("the witness is not minimal: process %d can be omitted:\n%s", p, w.Table())
		}
		strong[p] = true
	}
}

// soften makes all operations weak except those of some processes.
func soften(ops []history.Op, strong map[int]bool) (soft []history.Op) {
	for _, o := range ops { // weak operations may take effect before all others
		if !strong[o.Process] && o.Type == history.Invoke && o.F != history.Read {
			soft = append(soft, o)
		}
	}
	for _, o := range ops {
		if strong[o.Process] {
			soft = append(soft, o)
		}
	}
	return soft
}

// drawRegister returns a random linearizable history of a register. Values can
// be written more than once.
func drawRegister(t *rapid.T) []event {
	around := rapid.SampledFrom([]int{0, 4, 12, 25, 45})
	var events []event
	var now any
	values := rapid.SampledFrom([]int64{3, 1000}).Draw(t, "values") // few values, or all different
	swap, erase := rapid.Bool().Draw(t, "with swaps"), rapid.Bool().Draw(t, "with deletions")
	for i := range rapid.IntRange(3, 9).Draw(t, "operations") {
		e := event{begin: 10*i - around.Draw(t, "before"), end: 10*i + around.Draw(t, "after"), outcome: history.OK}
		v := int64(i)%values + 1
		kind := rapid.IntRange(0, 3).Draw(t, "kind")
		old, holds := now.(int64)
		written := any(v)
		switch {
		case kind < 2:
			e.op, e.answer = history.Op{F: history.Read}, now
		case kind == 2 && swap && holds:
			e.op, e.answer = history.Op{F: history.CAS, Value: history.Swap{Old: old, New: v}}, history.Swap{Old: old, New: v}
		case kind == 3 && erase:
			e.op, written = history.Op{F: history.Write}, nil
		default:
			e.op, e.answer = history.Op{F: history.Write, Value: v}, v
		}
		if e.op.F != history.Read {
			if e.outcome = rapid.SampledFrom([]history.Type{history.OK, history.OK, history.Info, history.Fail}).Draw(t, "outcome"); e.outcome == history.OK || e.outcome == history.Info && rapid.Bool().Draw(t, "done") {
				now = written
			}
		}
		events = append(events, e)
	}
	return events
}

func TestRegistersAreJudgedAsPorcupineAloneDoes(t *testing.T) {
	checkWithBothVerdicts(t, func(t *rapid.T) Validity {
		events := drawRegister(t)
		for range rapid.IntRange(1, 3).Draw(t, "spoils") {
			spoil(t, events)
		}
		ops := lines(events)
		v, err := Check(ops, Register, time.Minute)
		must(t, err)
		pairs, _ := history.Pairs(ops)
		all, _ := valueNumbers{}.accesses(actions(ops, pairs))
		if want := porcupine.CheckOperations(registerModel(nil), search(all)); (v.Valid == Valid) != want {
			t.Fatalf("verdict %v (%s), want porcupine's: %v", v.Valid, v.Explanation, want)
		}
		if v.Valid == Invalid {
			if again, err := Check(v.Witness, Register, 0); err != nil || again.Valid != Invalid {
				t.Fatalf("checking the witness again: %+v, %v\n%s", again, err, v.Witness.Table())
			}
		}
		return v.Valid
	})
}

// checkWithBothVerdicts checks a property until its histories have had both verdicts. With
// -short, one check draws so few that all of them may be valid.
func checkWithBothVerdicts(t *testing.T, property func(*rapid.T) Validity) {
	verdicts := map[Validity]int{}
	for range 50 {
		rapid.Check(t, func(t *rapid.T) { verdicts[property(t)]++ })
		if t.Failed() || verdicts[Valid] > 0 && verdicts[Invalid] > 0 {
			return
		}
	}
	t.Errorf("want both verdicts, got %v", verdicts)
}
