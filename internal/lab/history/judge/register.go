package judge

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"paxos/internal/lab/history"
)

// register judges the operations on one register: write (or append), read, cas.
func (c *checking) register(s subject) error {
	all, err := c.names.accesses(s.actions)
	if err != nil {
		return err
	}
	if unique(all) {
		c.registerByZones(s, all)
	} else {
		c.registerBySearch(s, all)
	}
	return nil
}

// accesses interprets the operations on a register. It omits reads without an answer
// and failed operations, except a failed compare-and-set that reports what it found.
func (n valueNumbers) accesses(all []action) ([]access, error) {
	var list []access
	for i := range all {
		a := &access{action: &all[i]}
		switch {
		case a.outcome != history.Fail:
		case a.f == history.CAS && (a.pair.End.Error == history.FoundNothing || a.pair.End.Error == history.FoundDifferent):
		default:
			continue
		}
		if a.f == history.Read && a.outcome != history.OK {
			continue
		}
		if err := n.access(a); err != nil {
			return nil, err
		}
		list = append(list, *a)
	}
	return list, nil
}

func (n valueNumbers) access(a *access) error {
	var known bool
	switch a.f {
	case history.Write, history.Append: // a write of nothing deletes
		a.nothing = nothing(a.asked)
		if a.value, known = n.number(a.asked); !known && !a.nothing {
			return a.formError("it writes", a.asked, wantWrite)
		}
	case history.Read:
		a.kind, a.nothing = reads, nothing(a.answered)
		if a.value, known = n.number(a.answered); !known && !a.nothing {
			return a.formError("it reads a register and is answered", a.answered, wantWrite)
		}
	case history.CAS:
		if a.kind = swaps; a.outcome == history.Fail {
			a.kind = misses
		}
		if s, ok := a.asked.(history.Swap); ok {
			a.asked = history.List{s.Old, s.New}
		}
		from, to, isPair := pairOf(a.asked)
		a.nothing = nothing(from)
		a.old, known = n.number(from)
		written, ok := n.number(to)
		if a.value = written; !isPair || !ok || !known && !a.nothing {
			return a.formError("it compares and sets", a.asked, wantSwap)
		}
	default:
		return a.formError("a register is written, read, and compared and set, but", a.f, ":write, :read or :cas")
	}
	return nil
}

// nothing reports whether a value represents an empty register.
func nothing(v any) bool { return v == nil || v == history.Absent }

// unique reports whether every value was written only once, without compare
// and set, and none was deleted.
func unique(all []access) bool {
	written := make(map[int64]bool, len(all))
	for i := range all {
		a := &all[i]
		if a.kind == swaps || a.kind == misses || a.kind == writes && (a.nothing || written[a.value]) {
			return false
		}
		if a.kind == writes {
			written[a.value] = true
		}
	}
	return true
}

func (c *checking) registerByZones(s subject, all []access) {
	a, ok := zones(all)
	if ok {
		c.verdict.add(c.judge(&a))
		if c.hardest == 0 {
			c.drawList(&a, nil)
		}
		return
	}
	some := shrink(all, c.patience, func(strong []bool) bool {
		_, ok := zones(weakenWrites(all, strong))
		return !ok
	})
	c.refute(s, all, some)
}

// refute records that the operations on a register are not linearizable, and draws the witness.
func (c *checking) refute(s subject, all, witness []access) {
	c.verdict.Witness = witnessOf(actionsOf(witness))
	c.verdict.add(Result{Name: linearizability, Valid: Invalid, Detail: s.explain("")})
	c.drawSearch(withNeighbours(all, actionsOf(witness)))
}

// weakenWrites keeps the strong operations as they are. The other writes may take effect at any
// time, and the other reads are dropped.
func weakenWrites(all []access, strong []bool) []access {
	var some []access
	for i := range all {
		switch a := all[i]; {
		case strong[i]:
			some = append(some, a)
		case a.kind == writes:
			weak := *a.action
			weak.call, weak.ret, weak.outcome = 0, forever, history.Info
			a.action = &weak
			some = append(some, a)
		}
	}
	return some
}

// access is an operation on a register.
type access struct {
	*action
	kind  accessKind
	value int64 // written, read or set
	old   int64 // compare and set: the expected value
	// nothing marks a read of nothing, a write of nothing, and a compare and set from nothing.
	nothing bool
}

// content is the content of a register.
type content struct {
	value   int64
	nothing bool
}

// saw returns the content that a read or a compare and set requires.
func (a *access) saw() content {
	if a.kind == swaps || a.kind == misses {
		return content{a.old, a.nothing}.plain()
	}
	return content{a.value, a.nothing}.plain()
}

// leaves returns the content after a write, or after a successful compare and set.
func (a *access) leaves() content {
	return content{a.value, a.nothing && a.kind == writes}.plain()
}

// plain makes all empty contents equal.
func (c content) plain() content {
	if c.nothing {
		c.value = 0
	}
	return c
}

type accessKind uint8

const (
	writes accessKind = iota
	reads
	swaps
	misses // compare and sets that found something else, or nothing
)

// changes reports whether an access may change the register.
func (a *access) changes() bool { return a.kind == writes || a.kind == swaps }

// cluster has the operations on one value of a register whose values were all written once: its
// write and its reads. All of them must come together, before or after those of another value.
type cluster struct {
	write *access // nil for the initial content, nothing
	reads []*access

	first int64 // when the first of its operations returned
	last  int64 // when the last of them was called
}

// forward reports whether the register certainly held the value for some time: from first to last.
// Otherwise it held the value at some time between last and first.
func (c *cluster) forward() bool { return c.first < c.last }

// clusters groups operations by value. A write whose outcome is unknown, and whose value was not
// read, has no effect. It returns false if a value was read that had not been written.
func clusters(all []access) ([]*cluster, bool) {
	byValue := make(map[int64]*cluster, len(all))
	nothing := &cluster{}
	for i := range all {
		if a := &all[i]; a.kind == writes {
			byValue[a.value] = &cluster{write: a, first: a.ret, last: a.call}
		}
	}
	for i := range all {
		a := &all[i]
		if a.kind != reads {
			continue
		}
		c := byValue[a.value]
		if a.nothing {
			c = nothing
		}
		if c == nil || c.write != nil && a.ret < c.write.call {
			return nil, false
		}
		c.reads = append(c.reads, a)
		c.first, c.last = min(c.first, a.ret), max(c.last, a.call)
	}
	list := []*cluster{nothing}
	for i := range all {
		c := byValue[all[i].value]
		if all[i].kind == writes && (c.first != forever) {
			list = append(list, c)
		}
	}
	return list, true
}

// orderZones sorts the values by time, if there is an order: no two are certainly held at the same
// time, and none must come and go while another one is certainly held. This is the theorem of
// Gibbons and Korach (1997, section 4.1). The zones' ends are all different times.
func orderZones(list []*cluster) bool {
	var certain []*cluster
	for _, c := range list {
		if c.forward() {
			certain = append(certain, c)
		}
	}
	slices.SortFunc(certain, func(c, d *cluster) int { return cmp.Compare(c.first, d.first) })
	for i := 1; i < len(certain); i++ {
		if certain[i].first < certain[i-1].last {
			return false
		}
	}
	at := make(map[*cluster]int64, len(list)) // when the register holds the value
	for _, c := range list {
		if at[c] = c.first; c.forward() {
			continue
		}
		at[c] = c.last
		if d := around(certain, c.last); d != nil {
			if c.first < d.last {
				return false
			}
			at[c] = d.last
		}
	}
	slices.SortStableFunc(list, func(c, d *cluster) int { return cmp.Compare(at[c], at[d]) })
	return true
}

// around returns the value that the register certainly holds at a time.
func around(certain []*cluster, time int64) *cluster {
	i, _ := slices.BinarySearchFunc(certain, time, func(c *cluster, t int64) int { return cmp.Compare(c.first, t) })
	if i > 0 && certain[i-1].last > time {
		return certain[i-1]
	}
	return nil
}

// zones judges a register whose values were all written once, without compare and set.
// If it is linearizable, zones returns the values in their order as a list: writes
// append to it, and reads see its length.
func zones(all []access) (a arranged, ok bool) {
	list, ok := clusters(all)
	if !ok || !orderZones(list) {
		return arranged{}, false
	}
	for _, c := range list {
		if c.write != nil {
			a.final = append(a.final, c.write.value)
			a.ops = append(a.ops, c.write.op(appendIndex, len(a.final)))
		}
		for _, r := range c.reads {
			a.ops = append(a.ops, r.op(readLength, len(a.final)))
		}
	}
	return a, true
}

// op returns an access as an operation on the list of all values.
func (a *access) op(kind kind, length int) operation {
	o := operation{pair: a.pair, kind: kind, call: a.call, ret: a.ret, value: a.value}
	if o.length = int64(length); a.ret == forever {
		o.length = 0 // resolve finds its value in the list
	}
	return o
}

// mostSearched is the maximum number of operations on one register that porcupine checks. The
// memory that it needs grows with the square of their number.
const mostSearched = 20_000

// registerModel returns porcupine's model of a register. free has the values of weak operations,
// which the register may hold at any time. An operation with an unknown outcome may come last,
// where it has no effect, so it must always be possible.
func registerModel(free map[content]bool) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return content{nothing: true} },
		Step: func(state, input, _ any) (bool, any) {
			now, a := state.(content), input.(*access)
			switch saw := a.saw(); {
			case a.kind == misses:
				found := func(c content) bool { return c != saw && c.nothing == (a.pair.End.Error == history.FoundNothing) }
				return found(now) || slices.ContainsFunc(slices.Collect(maps.Keys(free)), found), now
			case a.kind == writes:
				return true, a.leaves()
			case a.kind == reads:
				return now == saw || free[saw], saw
			case now == saw || free[saw]:
				return true, a.leaves()
			}
			return a.outcome == history.Info, now
		},
		DescribeOperation: func(input, _ any) string { return describe(input.(*access).pair) },
		DescribeState: func(state any) string {
			if s := state.(content); !s.nothing {
				return fmt.Sprint(s.value)
			}
			return "nothing"
		},
	}
}

// search returns the operations on a register for porcupine. It omits writes with an unknown
// outcome if no operation needs their value: they can come last, and each of them doubles the work.
func search(all []access) []porcupine.Operation {
	needed, missed := make(map[content]bool), false
	for i := range all {
		if a := &all[i]; a.kind == misses {
			missed = true // a miss may need any value but one
		} else if a.kind != writes {
			needed[a.saw()] = true
		}
	}
	var ops []porcupine.Operation
	for i := range all {
		a := &all[i]
		if a.ret == forever && !missed && !needed[a.leaves()] {
			continue
		}
		ops = append(ops, porcupine.Operation{ClientId: a.pair.Invoke.Process, Input: a, Call: a.call, Return: a.ret})
	}
	return ops
}

func (c *checking) registerBySearch(s subject, all []access) {
	ops := search(all)
	r := Result{Name: linearizability}
	if len(ops) > mostSearched {
		r.Detail = fmt.Sprintf("%d operations%s are too many for a search, and there is no other way: a value was written twice, or compared and set", len(ops), s.of())
		c.verdict.add(r)
		return
	}
	began := time.Now()
	switch porcupine.CheckOperationsTimeout(registerModel(nil), ops, c.patience) {
	case porcupine.Ok:
		r.Valid = Valid
		c.drawHardest(all, time.Since(began))
	case porcupine.Unknown:
		r.Detail = undecided
	default:
		c.refute(s, all, shrink(all, c.patience, func(strong []bool) bool { return c.stillBad(all, strong) }))
		return
	}
	c.verdict.add(r)
}

// drawHardest draws the register whose search has taken the longest so far.
func (c *checking) drawHardest(all []access, took time.Duration) {
	if took > c.hardest {
		c.hardest = took
		c.drawSearch(all[max(0, len(all)-10*mostDrawn):])
	}
}

// stillBad reports whether the strong operations are not linearizable while all others are weak. If
// the search takes too long it returns false, and the witness stays longer.
func (c *checking) stillBad(all []access, strong []bool) bool {
	free := make(map[content]bool)
	var some []access
	for i := range all {
		if strong[i] {
			some = append(some, all[i])
		} else if all[i].changes() {
			free[all[i].leaves()] = true
		}
	}
	return porcupine.CheckOperationsTimeout(registerModel(free), search(some), max(c.patience/20, time.Millisecond)) == porcupine.Illegal
}

// withNeighbours returns a witness with the operations shortly before and after it.
func withNeighbours(all []access, witness []*action) []access {
	const near = 20
	var some []access
	for i := range all {
		if slices.ContainsFunc(all[max(0, i-near):min(len(all), i+near)], func(a access) bool { return slices.Contains(witness, a.action) }) {
			some = append(some, all[i])
		}
	}
	return some[:min(len(some), 10*mostDrawn)]
}

// drawSearch draws some operations. Values from before them are free.
func (c *checking) drawSearch(some []access) {
	c.verdict.view = func(w io.Writer) error {
		free, written := make(map[content]bool), make(map[content]bool)
		for i := range some {
			if some[i].changes() {
				written[some[i].leaves()] = true
			}
		}
		for i := range some {
			if saw := some[i].saw(); some[i].kind != writes && !written[saw] {
				free[saw] = true
			}
		}
		return draw(w, registerModel(free), search(some))
	}
}
