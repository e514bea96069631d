package judge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"paxos/internal/lab/history"
)

// txn is a transaction on several lists. Its reads have values only if it is OK.
type txn struct {
	*action
	steps []txnStep
}

type txnStep struct {
	append bool
	key    string
	value  int64   // appended
	list   []int64 // read
}

// element is a value that was appended to a key. A workload appends each element once.
type element struct {
	key   string
	value int64
}

// anomaly is the reason why transactions are not strictly serializable, and
// the transactions that show it.
type anomaly struct {
	text string
	of   []*action
}

func (t *txn) anomaly(format string, args ...any) *anomaly {
	return &anomaly{fmt.Sprintf(format, args...), []*action{t.action}}
}

// serializability judges transactions that append to lists and read them, as Elle does
// (Kingsbury and Alvaro, 2020). The lists that were read give the order of the appends to
// each key, and from it follow dependencies between transactions. Real time adds others, and
// a cycle of dependencies is an anomaly.
type serializability struct {
	txns    []txn
	writers map[element]int    // index in txns
	orders  map[string][]int64 // the longest list that was read from each key
}

// transactions judges a history of transactions on several lists.
func (c *checking) transactions(all []action) error {
	s := serializability{writers: make(map[element]int), orders: make(map[string][]int64)}
	for i := range all {
		if err := s.add(&all[i], c.names); err != nil {
			return err
		}
	}
	r := Result{Name: linearizability, Valid: Valid}
	if a := s.check(); a != nil {
		r.Valid, r.Detail = Invalid, "The transactions are not strictly serializable: "+a.text
		c.verdict.Witness = witnessOf(a.of)
	}
	c.verdict.add(r)
	return nil
}

func (s *serializability) add(a *action, n valueNumbers) error {
	steps, err := a.steps()
	if err != nil {
		return err
	}
	t := txn{action: a}
	for _, one := range steps {
		step, ok := txnStep{append: one.f == stepAppend, key: one.key}, one.f == stepRead && one.value == nil
		if step.append {
			step.value, ok = n.number(one.value)
		} else if !ok {
			step.list, ok = n.list(one.value)
		}
		if !ok || one.f == stepWrite {
			return a.formError("a transaction on several keys appends to lists and reads them, but:", a.asked, wantTransaction)
		}
		if e := (element{step.key, step.value}); step.append {
			if first, twice := s.writers[e]; twice {
				return fmt.Errorf("%w: operations %d and %d append the same value to key %s", ErrHistory, s.index(first), a.pair.Invoke.Index, e.key)
			}
			s.writers[e] = len(s.txns)
		}
		t.steps = append(t.steps, step)
	}
	s.txns = append(s.txns, t)
	return nil
}

func (s *serializability) index(txn int) int { return s.txns[txn].pair.Invoke.Index }

func (s *serializability) check() *anomaly {
	for i := range s.txns {
		if a := s.txns[i].consistent(); a != nil {
			return a
		}
	}
	for _, r := range s.reads() {
		if len(r.list) > len(s.orders[r.key]) {
			s.orders[r.key] = r.list
		}
	}
	for _, r := range s.reads() {
		if a := s.plausible(r); a != nil {
			return a
		}
	}
	return newGraph(s).cycle()
}

// read is a read in a transaction that is OK.
type read struct {
	txnStep
	txn int
}

func (s *serializability) reads() (all []read) {
	for i := range s.txns {
		for _, step := range s.txns[i].steps {
			if s.txns[i].outcome == history.OK && !step.append {
				all = append(all, read{step, i})
			}
		}
	}
	return all
}

// consistent looks for a contradiction within one transaction: after its first read of a key, only
// its own appends may change what it reads, and these must be at the end of what it reads.
func (t *txn) consistent() *anomaly {
	known, own := make(map[string][]int64), make(map[string][]int64)
	for _, step := range t.steps {
		switch seen, ok := known[step.key]; {
		case t.outcome != history.OK:
		case step.append:
			own[step.key] = append(own[step.key], step.value)
			if ok {
				known[step.key] = append(slices.Clone(seen), step.value)
			}
		case ok && !slices.Equal(seen, step.list):
			return t.anomaly("internal inconsistency: key %s was %v and is %v.", step.key, seen, step.list)
		case len(step.list) < len(own[step.key]) || !slices.Equal(step.list[len(step.list)-len(own[step.key]):], own[step.key]):
			return t.anomaly("internal inconsistency: key %s is %v without its own appends %v.", step.key, step.list, own[step.key])
		default:
			known[step.key] = step.list
		}
	}
	return nil
}

// plausible checks a list that was read. It must be a prefix of the longest one, and contain
// each element once, only from transactions that did not fail. No transaction may see only a
// part of what another one appends to a key.
func (s *serializability) plausible(r read) *anomaly {
	reader := &s.txns[r.txn]
	seen := make(map[int64]bool, len(r.list))
	for i, v := range r.list {
		writer, ok := s.writers[element{r.key, v}]
		switch {
		case !ok:
			return reader.anomaly("made up: key %s holds %d, which was never appended.", r.key, v)
		case s.txns[writer].outcome == history.Fail:
			a := reader.anomaly("aborted read (G1a): key %s holds %d of a transaction that failed.", r.key, v)
			a.of = append(a.of, s.txns[writer].action)
			return a
		case seen[v]:
			return reader.anomaly("duplicate: key %s holds %d twice.", r.key, v)
		case v != s.orders[r.key][i]:
			return reader.anomaly("incompatible orders: key %s was %v and %v.", r.key, r.list, s.orders[r.key])
		}
		seen[v] = true
	}
	if len(r.list) == 0 {
		return nil
	}
	last := r.list[len(r.list)-1]
	writer := s.writers[element{r.key, last}]
	for _, step := range s.txns[writer].steps {
		if step.append && step.key == r.key && writer != r.txn && !seen[step.value] {
			a := reader.anomaly("intermediate read (G1b): key %s is %v, in the middle of a transaction.", r.key, r.list)
			a.of = append(a.of, s.txns[writer].action)
			return a
		}
	}
	return nil
}

// graph is the graph of dependencies. Its nodes are the transactions that took place, followed by a
// node for each time at which one of them returned: real time is a chain of these nodes, which
// needs far fewer edges than all pairs of transactions.
type graph struct {
	*serializability
	took  []bool // transactions that certainly took place
	edges [][]edge
}

// edge leads to a later node, and has the reason for the order.
type edge struct {
	to  int
	why string
}

func newGraph(s *serializability) *graph {
	g := &graph{serializability: s, took: make([]bool, len(s.txns)), edges: make([][]edge, len(s.txns))}
	for i := range s.txns {
		g.took[i] = s.txns[i].outcome == history.OK
	}
	for key, order := range s.orders {
		for _, v := range order {
			g.took[s.writers[element{key, v}]] = true
		}
	}
	g.addDependencies()
	g.addTime()
	return g
}

func (g *graph) add(from, to int, why string) {
	if from != to {
		g.edges[from] = append(g.edges[from], edge{to, why})
	}
}

// addDependencies adds the dependencies on each key: an append follows the previous append (ww), a
// read follows the last append that it saw (wr), and the next append follows the read (rw). An
// append that took place and was never read comes after everything that was read.
func (g *graph) addDependencies() {
	for _, key := range slices.Sorted(maps.Keys(g.orders)) {
		for i, order := 1, g.orders[key]; i < len(order); i++ {
			g.add(g.writers[element{key, order[i-1]}], g.writers[element{key, order[i]}], "ww on "+key)
		}
	}
	unread := make(map[string][]int)
	for t := range g.txns {
		for _, step := range g.txns[t].steps {
			order := g.orders[step.key]
			if !g.took[t] || !step.append || slices.Contains(order, step.value) {
				continue
			}
			unread[step.key] = append(unread[step.key], t)
			if len(order) > 0 {
				g.add(g.writers[element{step.key, order[len(order)-1]}], t, "ww on "+step.key)
			}
		}
	}
	for _, r := range g.reads() {
		n, order := len(r.list), g.orders[r.key]
		if n > 0 {
			g.add(g.writers[element{r.key, order[n-1]}], r.txn, "wr on "+r.key)
		}
		if n < len(order) {
			g.add(r.txn, g.writers[element{r.key, order[n]}], "rw on "+r.key)
			continue
		}
		for _, t := range unread[r.key] {
			g.add(r.txn, t, "rw on "+r.key)
		}
	}
}

// addTime adds the dependencies of real time: a transaction that returned before
// another one was called precedes it.
func (g *graph) addTime() {
	var ended []int // in the order of their return
	for i := range g.txns {
		if g.took[i] && g.txns[i].ret < forever {
			ended = append(ended, i)
		}
	}
	slices.SortFunc(ended, func(i, j int) int { return cmp.Compare(g.txns[i].ret, g.txns[j].ret) })
	first := len(g.edges)
	for n, t := range ended {
		g.edges = append(g.edges, nil)
		g.add(t, first+n, "real time")
		if n > 0 {
			g.add(first+n-1, first+n, "real time")
		}
	}
	for i := range g.txns {
		before, _ := slices.BinarySearchFunc(ended, g.txns[i].call, func(t int, call int64) int { return cmp.Compare(g.txns[t].ret, call) })
		if g.took[i] && before > 0 {
			g.add(first+before-1, i, "real time")
		}
	}
}

// cycle finds a shortest cycle through some transaction.
func (g *graph) cycle() *anomaly {
	left := make([]bool, len(g.edges))
	for i := range left {
		left[i] = true
	}
	back := make([][]edge, len(g.edges))
	for from, all := range g.edges {
		for _, e := range all {
			back[e.to] = append(back[e.to], edge{from, e.why})
		}
	}
	peel(left, g.edges)
	peel(left, back)
	// A node that is left may lie between two cycles, and in neither. Then the next one is tried.
	for start := range left {
		if !left[start] {
			continue
		}
		if path := g.path(start); path != nil {
			return g.explain(path)
		}
	}
	return nil
}

// peel repeatedly removes the nodes that have no edge from a remaining node.
func peel(left []bool, edges [][]edge) {
	count := make([]int, len(edges))
	for from, all := range edges {
		for _, e := range all {
			if left[from] {
				count[e.to]++
			}
		}
	}
	var free []int
	for i := range edges {
		if left[i] && count[i] == 0 {
			free = append(free, i)
		}
	}
	for len(free) > 0 {
		from := free[len(free)-1]
		free = free[:len(free)-1]
		left[from] = false
		for _, e := range edges[from] {
			if count[e.to]--; count[e.to] == 0 && left[e.to] {
				free = append(free, e.to)
			}
		}
	}
}

// path returns a shortest path from a node back to itself, or nil if there is none.
func (g *graph) path(start int) (path []edge) {
	type step struct {
		from int
		edge edge
	}
	came := make(map[int]step)
	for queue := []int{start}; len(queue) > 0; queue = queue[1:] {
		for _, e := range g.edges[queue[0]] {
			if _, seen := came[e.to]; seen {
				continue
			}
			came[e.to] = step{queue[0], e}
			if e.to != start {
				queue = append(queue, e.to)
				continue
			}
			for at := start; len(path) == 0 || at != start; at = came[at].from {
				path = append(path, came[at].edge)
			}
			slices.Reverse(path)
			return path
		}
	}
	return nil
}

// explain names the transactions of a cycle in order. It omits the nodes for times.
func (g *graph) explain(path []edge) *anomaly {
	a := &anomaly{text: "each of these comes before the next one, and the last before the first (a cycle):"}
	for _, e := range path {
		if e.to < len(g.txns) {
			a.text += fmt.Sprintf(" by %s operation %d;", e.why, g.index(e.to))
			a.of = append(a.of, g.txns[e.to].action)
		}
	}
	a.text = a.text[:len(a.text)-1] + "."
	return a
}
