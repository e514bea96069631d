package judge

import (
	"cmp"
	"container/heap"
	"fmt"
	"math"
	"slices"

	"paxos/internal/lab/history"
)

// seen is an operation on the list, and what its answer shows.
type seen struct {
	*action
	op operation // length is 0 for an append at an unknown position

	state      []int64 // the whole list, if the answer contains it
	hashed     bool    // op.hash is known; the list may not be
	refused    bool    // an append that failed
	impossible string  // why the answer is impossible, whatever else happened
}

func (s *seen) appends() bool { return s.op.appends() }

// acked reports whether the operation is an append that was acknowledged.
func (s *seen) acked() bool { return s.appends() && s.outcome == history.OK }

// weak returns what is left of an operation that is not part of a witness: an append that may take
// effect at any time, or nothing for a read.
func (s *seen) weak() (seen, bool) {
	if !s.appends() {
		return seen{}, false
	}
	a := *s.action
	a.outcome, a.call, a.ret = history.Info, 0, forever
	return seen{action: &a, op: operation{pair: s.pair, kind: appendIndex, value: s.op.value, ret: forever}}, true
}

// observe interprets the operations on a list.
func observe(all []action, n valueNumbers) ([]seen, error) {
	var list []seen
	appended := make(map[int64]*action)
	for i := range all {
		a := &all[i]
		s := seen{action: a, op: operation{pair: a.pair, call: a.call, ret: a.ret}}
		useful, err := s.observe(n)
		if err != nil {
			return nil, err
		}
		if s.appends() && useful {
			if first := appended[s.op.value]; first != nil {
				return nil, fmt.Errorf("%w: operations %d and %d append the same value, %s: values must be unique",
					ErrHistory, first.pair.Invoke.Index, a.pair.Invoke.Index, Brief(a.asked))
			}
			appended[s.op.value] = a
		}
		if useful {
			list = append(list, s)
		}
	}
	return list, nil
}

// observe interprets one operation. A read without an answer is not useful.
func (s *seen) observe(n valueNumbers) (useful bool, err error) {
	switch s.f {
	case history.Append:
		return true, s.observeAppend(n)
	case history.Read:
		return s.outcome == history.OK, s.observeRead(n)
	}
	return false, s.formError("a list is appended to and read, but", s.f, ":append or :read")
}

func (s *seen) observeAppend(n valueNumbers) error {
	var ok bool
	s.op.kind = appendIndex
	if s.op.value, ok = n.number(s.asked); !ok {
		return s.formError("it appends", s.asked, wantAppend)
	}
	s.refused = s.outcome == history.Fail
	if s.outcome != history.OK {
		return nil
	}
	if list, ok := n.list(s.answered); ok {
		s.recordList(list)
		return nil
	}
	if answer, ok := s.answered.(history.Appended); ok {
		s.recordIndex(&answer)
		return nil
	}
	if v, ok := n.number(s.answered); s.answered != nil && (!ok || v != s.op.value) {
		return s.formError(fmt.Sprintf("it appends %s and is answered", Brief(s.asked)), s.answered, wantAppendAnswer)
	}
	return nil
}

// recordList records the answer to an append that contains the whole list.
func (s *seen) recordList(list []int64) {
	if len(list) == 0 || list[len(list)-1] != s.op.value {
		s.impossible = "the list that an append is answered with does not end with its value"
		return
	}
	s.op.kind, s.op.length, s.op.hash = appendWhole, int64(len(list)), history.HashOf(list)
	s.state, s.hashed = list, true
}

func (s *seen) recordIndex(answer *history.Appended) {
	if answer.Value != s.op.value {
		s.impossible = "the answer is to an append of another value"
		return
	}
	if answer.Index < history.Unknown || answer.Index == math.MaxInt64 {
		s.impossible = "there is no such index"
		return
	}
	s.op.length = answer.Index + 1
	if answer.Hash != 0 && answer.Index != history.Unknown {
		s.op.kind, s.op.hash, s.hashed = appendWhole, answer.Hash, true
	}
	if answer.State == nil {
		return
	}
	if s.recordList(answer.State); s.impossible == "" && answer.Index != history.Unknown && answer.Index+1 != s.op.length {
		s.impossible = "the index is not where the value stands in the list"
	}
}

func (s *seen) observeRead(n valueNumbers) error {
	s.op.kind = readWhole
	if s.outcome != history.OK {
		return nil
	}
	if list, ok := n.list(s.answered); ok {
		s.op.length, s.op.hash = int64(len(list)), history.HashOf(list)
		s.state, s.hashed = list, true
		return nil
	}
	switch answer := s.answered.(type) {
	case history.Length:
		s.op.kind, s.op.length = readLength, answer.Length
		if answer.Hash != 0 {
			s.op.kind, s.op.hash, s.hashed = readWhole, answer.Hash, true
		}
	case history.Entry:
		s.op.kind, s.op.length = readEntry, answer.Length
		s.op.index, s.op.value, s.op.found = answer.Index, answer.Value, answer.Found
	default:
		return s.formError("it reads a list and is answered", s.answered, wantList)
	}
	if s.op.length < 0 || s.op.index < 0 {
		s.impossible = "no list has such a length or index"
	}
	return nil
}

// arranged is a history whose list is known.
type arranged struct {
	ops        []operation
	final      []int64 // the longest list that was seen, then acknowledged values that were not seen
	impossible string  // why there is no such list
	unknown    string  // why the list is unknown
}

// arrange infers the list that a history must have if it is linearizable, and the
// positions of appends that are in no answer.
//
// The list is that of the longest answer. If no answer contains a list, it follows from the
// indexes. An entry that is in no answer (it was not read, and its append was not answered with an
// index) comes from one of the appends at unknown positions. Acknowledged values that are in no
// list come after everything that was seen.
func arrange(all []seen) arranged {
	a := arranging{longest: longest(all)}
	if appends := countAppends(all); a.longest > appends {
		a.impossible = fmt.Sprintf("%d entries were seen, but at most %d values were appended", a.longest, appends)
		return a.arranged
	}
	a.learn(all)
	a.take(all)
	if a.impossible == "" && a.unknown == "" {
		a.fill()
		a.extend()
	}
	for _, p := range a.taking {
		if p.op.length > 0 && p.op.ret == forever && p.op.kind == appendIndex {
			p.op.length = 0 // resolve finds its value in the list
		}
		a.ops = append(a.ops, p.op)
	}
	return a.arranged
}

// longest returns the maximum length that was seen.
func longest(all []seen) (most int64) {
	for i := range all {
		if s := &all[i]; !s.refused {
			most = max(most, s.op.length)
		}
	}
	return most
}

func countAppends(all []seen) (count int64) {
	for i := range all {
		if all[i].appends() && !all[i].refused {
			count++
		}
	}
	return count
}

type arranging struct {
	arranged
	longest  int64
	known    []bool    // which entries of final are known
	taking   []*placed // operations that took part: all except failed appends
	unplaced []*placed // appends at unknown positions
}

// placed is an operation that gets a position if it has none.
type placed struct {
	op    operation
	acked bool
	below int64 // its index must be less
}

// learn collects the entries of the list from the answers.
func (a *arranging) learn(all []seen) {
	a.final, a.known = make([]int64, a.longest), make([]bool, a.longest)
	var base []int64
	for i := range all {
		if len(all[i].state) > len(base) {
			base = all[i].state
		}
	}
	for i, v := range base {
		a.record(int64(i), v)
	}
	for i := range all {
		switch s := &all[i]; {
		case s.refused || s.impossible != "":
		case s.appends() && s.op.length > 0:
			a.record(s.op.length-1, s.op.value)
		case s.op.kind == readEntry && s.op.found:
			a.record(s.op.index, s.op.value)
		}
	}
}

// record records one entry. The first answer counts; answers that
// contradict it will not fit the list.
func (a *arranging) record(index, value int64) {
	if index < a.longest && !a.known[index] {
		a.final[index], a.known[index] = value, true
	}
}

// take selects the operations that took part, and those that have no position yet.
func (a *arranging) take(all []seen) {
	place := make(map[int64]int64, len(a.final))
	for i, v := range a.final {
		if a.known[i] {
			place[v] = int64(i) + 1
		}
	}
	firstHole := int64(slices.Index(a.known, false))
	for i := range all {
		s := &all[i]
		if s.impossible != "" {
			a.impossible = s.impossible
		}
		if s.hashed && s.state == nil && firstHole >= 0 && s.op.length > firstHole {
			a.unknown = fmt.Sprintf("operation %d was answered with a list of which only the hash was kept, and no read returned a list of that length", s.pair.Invoke.Index)
		}
		if s.refused {
			continue // if its value is seen, it was never appended
		}
		p := &placed{op: s.op, acked: s.acked(), below: math.MaxInt64}
		a.taking = append(a.taking, p)
		if !s.appends() || p.op.length > 0 {
			continue
		}
		if at := place[p.op.value]; at == 0 {
			a.unplaced = append(a.unplaced, p)
		} else if p.acked {
			p.op.length = at
		}
	}
}

// fill assigns the entries that are in no answer to appends without a position. For each entry in
// order, it considers the appends that were called before any operation returned that saw a list of
// that length, and takes the one that must come soonest. If any choice fits, this one does: of two
// appends, the one that returned first may be at every position where the other one may precede it.
// If none fits, the chosen append is too late, and the judges detect that.
func (a *arranging) fill() {
	if !slices.Contains(a.known, false) {
		return
	}
	ops := make([]operation, len(a.taking))
	for i, p := range a.taking {
		ops[i] = p.op
	}
	seen := firstSeen(ops, a.longest)
	a.limits()
	slices.SortFunc(a.unplaced, func(p, q *placed) int { return cmp.Compare(p.op.call, q.op.call) })
	var ready soonest
	next := 0
	for i := range a.final {
		if a.known[i] {
			continue
		}
		for next < len(a.unplaced) && a.unplaced[next].op.call < seen[i+1] {
			heap.Push(&ready, a.unplaced[next])
			next++
		}
		if len(ready) == 0 {
			a.impossible = fmt.Sprintf("there is no append that entry %d can be of", i)
			return
		}
		p := heap.Pop(&ready).(*placed)
		a.final[i], a.known[i], p.op.length = p.op.value, true, int64(i)+1
	}
}

// limits sets the latest position of appends that have returned: the index must be less than each
// length that was seen by an operation that was called later.
func (a *arranging) limits() {
	byCall := slices.Clone(a.taking)
	byCall = slices.DeleteFunc(byCall, func(p *placed) bool { return p.op.length == 0 && (p.op.kind == appendIndex) })
	slices.SortFunc(byCall, func(p, q *placed) int { return cmp.Compare(q.op.call, p.op.call) })
	byReturn := slices.Clone(a.unplaced)
	slices.SortFunc(byReturn, func(p, q *placed) int { return cmp.Compare(q.op.ret, p.op.ret) })
	shortest, next := int64(math.MaxInt64), 0
	for _, p := range byReturn {
		for next < len(byCall) && byCall[next].op.call > p.op.ret {
			shortest = min(shortest, byCall[next].op.length)
			next++
		}
		p.below = shortest
	}
}

// extend adds the acknowledged values that were never seen to the end of the
// list, in the order of their answers.
func (a *arranging) extend() {
	slices.SortFunc(a.unplaced, func(p, q *placed) int { return cmp.Compare(p.op.ret, q.op.ret) })
	for _, p := range a.unplaced {
		if p.acked && p.op.length == 0 {
			a.final = append(a.final, p.op.value)
			p.op.length = int64(len(a.final))
		}
	}
}

// soonest is a heap of appends, ordered by their latest position and
// then by the time of their return.
type soonest []*placed

func (h soonest) Len() int { return len(h) }
func (h soonest) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].below, h[j].below), cmp.Compare(h[i].op.ret, h[j].op.ret)) < 0
}
func (h soonest) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *soonest) Push(x any)   { *h = append(*h, x.(*placed)) }
func (h *soonest) Pop() any {
	old := *h
	last := old[len(old)-1]
	*h = old[:len(old)-1]
	return last
}

// opinion returns the verdict of the judge that needs no search.
func (a *arranged) opinion() Validity {
	switch {
	case a.impossible != "":
		return Invalid
	case a.unknown != "":
		return Unknown
	case !inOrder(a.ops, a.final):
		return Invalid
	}
	return Valid
}
