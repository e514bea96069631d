package judge

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"paxos/internal/lab/history"
)

// interpreted is an operation on a list or on a register: a type that embeds its action.
type interpreted interface{ base() *action }

func (a *action) base() *action { return a }

func actionsOf[T interpreted](all []T) []*action {
	actions := make([]*action, len(all))
	for i := range all {
		actions[i] = all[i].base()
	}
	return actions
}

// shrink returns a minimal set of operations that are not linearizable even if all
// others are weak: none in the set can be weak, too. All operations together must not be linearizable.
// bad reports whether the strong ones are not. After the time limit the set may be larger.
//
// If there are several faults, shrink returns the one that was visible first.
func shrink[T interpreted](all []T, patience time.Duration, bad func(strong []bool) bool) (some []T) {
	until := time.Now().Add(patience)
	badSet := func(set []int) bool {
		strong := make([]bool, len(all))
		for _, i := range set {
			strong[i] = true
		}
		return bad(strong)
	}
	// Begin with the shortest beginning of the history that is not linearizable.
	// Every beginning of a linearizable history is linearizable.
	set := byEnd(actionsOf(all))
	set = set[:1+sort.Search(len(set)-1, func(last int) bool { return badSet(set[:last+1]) })]
	for parts := 2; len(set) > 1 && time.Now().Before(until); {
		smaller := without(set, parts, func(rest []int) bool { return time.Now().Before(until) && badSet(rest) })
		if smaller != nil {
			set, parts = smaller, max(parts-1, 2)
		} else if parts < len(set) {
			parts = min(2*parts, len(set))
		} else {
			break
		}
	}
	for _, i := range slices.Sorted(slices.Values(set)) {
		some = append(some, all[i])
	}
	return some
}

// without removes one of the given number of parts from the set, if the rest is bad, or returns nil.
// The parts with the latest operations are removed last, because they show what was wrong first.
func without(set []int, parts int, bad func([]int) bool) []int {
	for part := range parts {
		from, to := part*len(set)/parts, (part+1)*len(set)/parts
		if rest := slices.Concat(set[:from], set[to:]); from < to && bad(rest) {
			return rest
		}
	}
	return nil
}

// byEnd returns the indexes of operations in the order in which they ended.
// Those without an end come last.
func byEnd(all []*action) []int {
	order := make([]int, len(all))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int {
		return cmp.Or(cmp.Compare(all[i].ret, all[j].ret), cmp.Compare(all[i].call, all[j].call))
	})
	return order
}

// witnessOf returns the lines of some operations in the history.
func witnessOf(some []*action) Witness {
	var w Witness
	for _, a := range some {
		w = append(w, *a.pair.Invoke)
		if a.pair.End != nil {
			w = append(w, *a.pair.End)
		}
	}
	slices.SortStableFunc(w, func(a, b history.Op) int { return cmp.Compare(a.Index, b.Index) })
	return w
}
