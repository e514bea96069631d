package judge

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"paxos/internal/lab/history"
)

// Two judges check whether operations on one list are linearizable: porcupine, which searches, and
// one that needs no search. Both need the length of the list that each operation saw. With it,
// histories of 100,000 operations take seconds, and the check is not weaker:
//
// The list only grows. If the value of an append without an answer is in the
// final list, the append took effect at that position, and before any operation
// returned that saw a list of that length; this time becomes its return time. If
// the value is not in the final list, the append has no effect on any answer.
//
// So the position of each operation in the order of the list's states is known. Because the
// memory that porcupine needs grows with the square of the number of operations, the history is
// cut into windows at certain lengths. It is linearizable if and only if each window is,
// starting with the final state of the previous one, and no operation of a later window returned
// before one of an earlier window was called.

// forever is the return time of an operation whose outcome is unknown.
const forever = math.MaxInt64

// operation is an operation on a list, in the form that both judges use.
type operation struct {
	pair      *history.Pair // for messages
	kind      kind
	call, ret int64 // in nanoseconds; ret is forever if there was no answer

	value int64 // appended, or found by readEntry
	index int64 // requested by readEntry
	found bool  // readEntry: the entry exists

	// length is the length of the list that the operation saw. For an append it includes the value,
	// and is zero if the position is unknown.
	length int64
	hash   uint64 // of this list, if the answer was the whole list
}

// kind is the type of an operation and of its answer.
type kind uint8

const (
	appendWhole kind = iota // the whole list, up to the value
	appendIndex             // the value's index
	readWhole
	readLength
	readEntry // one entry, and the length of the list
)

func (o *operation) appends() bool { return o.kind == appendWhole || o.kind == appendIndex }

func (o *operation) open() bool { return o.appends() && o.length == 0 }

// states are the possible states of the list, by length: the beginnings of the final list. No other
// list can become the final one, because the list only grows. Lists are compared by hash. Histories
// have no adversary, so 64 bits suffice.
type states struct {
	final  []int64
	hashes []uint64 // by length
}

func statesOf(final []int64) *states {
	s := &states{final: final, hashes: []uint64{history.HashOf(nil)}}
	for i, v := range final {
		s.hashes = append(s.hashes, history.AddToHash(s.hashes[i], v))
	}
	return s
}

// after applies an operation to the list of the given length, and returns the length after it. ok
// reports whether the operation and its answer fit.
func (s *states) after(length int64, o *operation) (next int64, ok bool) {
	switch {
	case o.appends():
		next = length + 1
		return next, o.length == next && next <= int64(len(s.final)) && o.value == s.final[length] &&
			(o.kind != appendWhole || o.hash == s.hashes[next])
	case o.length != length:
		return length, false
	case o.kind == readWhole:
		return length, o.hash == s.hashes[length]
	case o.kind == readEntry:
		return length, o.found == (o.index < length) && (!o.found || o.value == s.final[o.index])
	}
	return length, true
}

// resolve finds the positions of the appends that have none, and returns the operations that took
// effect. ok is false if the final list contains a value twice.
func resolve(ops []operation, final []int64) (resolved []*operation, ok bool) {
	place := make(map[int64]int64, len(final)) // position of a value, from 1
	for i, v := range final {
		place[v] = int64(i) + 1
	}
	seen := firstSeen(ops, int64(len(final)))
	for i := range ops {
		o := ops[i]
		if o.open() {
			if o.length = place[o.value]; o.length == 0 {
				continue
			}
			o.kind, o.ret = appendIndex, max(o.call, seen[o.length])
		}
		resolved = append(resolved, &o)
	}
	return resolved, len(place) == len(final)
}

// firstSeen returns, for each length, when the first operation returned that
// saw a list of at least that length.
func firstSeen(ops []operation, longest int64) []int64 {
	seen := slices.Repeat([]int64{forever}, int(longest)+1)
	for i := range ops {
		n := max(0, min(ops[i].length, longest))
		seen[n] = min(seen[n], ops[i].ret)
	}
	for n := longest; n > 0; n-- {
		seen[n-1] = min(seen[n-1], seen[n])
	}
	return seen
}

// inOrder is the judge that needs no search. Because the length that each operation saw is known,
// only one order of the states is possible. The history is linearizable if and only if every entry
// comes from one append, every answer fits the final list, and no operation returned before one
// that precedes it in this order was called.
func inOrder(ops []operation, final []int64) bool {
	resolved, ok := resolve(ops, final)
	if !ok {
		return false
	}
	rank := func(o *operation) int { // the append that creates a length precedes the reads that see it
		if o.appends() {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(resolved, func(a, b *operation) int {
		return cmp.Or(cmp.Compare(a.length, b.length), cmp.Compare(rank(a), rank(b)))
	})
	list, appended := statesOf(final), int64(0)
	// The latest call of all operations so far, and of those that precede the current one.
	latest, before := int64(math.MinInt64), int64(math.MinInt64)
	for i, o := range resolved {
		if o.length > int64(len(final)) {
			return false
		}
		from := o.length
		if o.appends() {
			from--
			if appended++; o.length != appended {
				return false
			}
		}
		if _, ok := list.after(from, o); !ok {
			return false
		}
		if i == 0 || o.length != resolved[i-1].length || rank(o) != rank(resolved[i-1]) {
			before = latest
		}
		if o.ret < before {
			return false
		}
		latest = max(latest, o.call)
	}
	return appended == int64(len(final))
}

// window contains the operations that saw certain lengths.
type window struct {
	from, to int64 // the list's length before the first of them, and after the last
	ops      []*operation
}

// windowLength is the number of appends in a window.
const windowLength = 500

// searchList checks with porcupine whether ops, followed by a read of the whole
// list that returns final, are linearizable. It returns Unknown if that takes
// longer than patience; zero means no limit.
func searchList(ops []operation, final []int64, patience time.Duration, length int64) Validity {
	resolved, ok := resolve(ops, final)
	if !ok {
		return Invalid
	}
	list, longest := statesOf(final), int64(len(final))
	windows := make([]window, max(1, (longest+length-1)/length))
	for i := range windows {
		from := int64(i) * length
		windows[i] = window{from: from, to: min(from+length, longest)}
	}
	// An operation that saw a list longer than the final one is put into the last
	// window, where it does not fit.
	for _, o := range resolved {
		w := &windows[min(int(max(o.length-1, 0)/length), len(windows)-1)]
		w.ops = append(w.ops, o)
	}
	began, latest := time.Now(), int64(math.MinInt64) // latest call in the previous windows
	for _, w := range windows {
		call := latest
		for _, o := range w.ops {
			if o.ret < latest {
				return Invalid
			}
			call = max(call, o.call)
		}
		latest = call
		left := time.Duration(0)
		if patience > 0 {
			left = max(patience-time.Since(began), 1)
		}
		// The read at the end ensures that the window ends with the state
		// that the next one begins with.
		end := &operation{kind: readLength, call: forever, ret: forever, length: w.to}
		switch porcupine.CheckOperationsTimeout(list.model(w.from), forPorcupine(append(w.ops, end)), left) {
		case porcupine.Illegal:
			return Invalid
		case porcupine.Unknown:
			return Unknown
		}
	}
	return Valid
}

// model returns porcupine's model of the list, beginning with the given length. The operations
// contain their answers, so there are no outputs.
func (s *states) model(length int64) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return length },
		Step: func(state, input, _ any) (bool, any) {
			next, ok := s.after(state.(int64), input.(*operation))
			return ok, next
		},
		DescribeOperation: func(input, _ any) string { return describe(input.(*operation).pair) },
		DescribeState:     func(state any) string { return fmt.Sprint("length ", state) },
	}
}

func forPorcupine(ops []*operation) []porcupine.Operation {
	all := make([]porcupine.Operation, len(ops))
	for i, o := range ops {
		all[i] = porcupine.Operation{Input: o, Call: o.call, Return: o.ret}
		if o.pair != nil {
			all[i].ClientId = o.pair.Invoke.Process
		}
	}
	return all
}

// viewList writes an HTML page on which porcupine draws the operations that saw the given range of
// lengths, and how far its search came. The size of the page grows with the square of the number of
// operations, so it cannot show all of a long history.
func viewList(w io.Writer, ops []operation, final []int64, from, to int64) error {
	resolved, _ := resolve(ops, final)
	from = min(max(from, 0), int64(len(final)))
	some := slices.DeleteFunc(resolved, func(o *operation) bool {
		return o.length < from || o.length > to || o.appends() && o.length == from
	})
	return draw(w, statesOf(final).model(from), forPorcupine(some))
}

// draw runs porcupine's search for at most 10 s and draws its progress.
func draw(w io.Writer, m porcupine.Model, ops []porcupine.Operation) error {
	_, info := porcupine.CheckOperationsVerbose(m, ops, 10*time.Second)
	if err := porcupine.Visualize(m, info, w); err != nil {
		return fmt.Errorf("draw the operations with porcupine: %w", err)
	}
	return nil
}

func describe(p *history.Pair) string { return Question(p) + ": " + Answer(p) }
