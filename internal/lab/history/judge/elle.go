package judge

import (
	"fmt"
	"io"
	"slices"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/edn"
)

// step is a micro-operation of a transaction: [:append k v], [:r k v] or [:w k v].
type step struct {
	f      edn.Keyword
	key    string // for comparisons
	number int64  // the key as an integer
	value  any
}

const (
	stepAppend = edn.Keyword("append")
	stepRead   = edn.Keyword("r")
	stepWrite  = edn.Keyword("w")
)

// errSeveralKeys is returned for a transaction that is more than one operation on one key.
var errSeveralKeys = fmt.Errorf("%w: its transactions do more than one thing; only the model append is for these", ErrHistory)

// splitTransactions splits the transactions of a history into one operation per key. It
// returns other histories unchanged.
func splitTransactions(all []action) ([]action, error) {
	if !slices.ContainsFunc(all, func(a action) bool { return a.f == history.Txn }) {
		return all, nil
	}
	var parts []action
	registers := false
	for i := range all {
		some, err := all[i].parts()
		if err != nil {
			return nil, err
		}
		for j := range some {
			_, number := (valueNumbers{}).number(some[j].answered)
			registers = registers || some[j].f == history.Write || some[j].f == history.Read && number
		}
		parts = append(parts, some...)
	}
	for i := range parts {
		if a := &parts[i]; !registers && a.f == history.Read && a.outcome == history.OK && a.answered == nil {
			a.answered = history.List{} // Elle's users write nil for a missing list
		}
	}
	return parts, nil
}

// parts returns what a transaction does to each of its keys: one append, one read, an append and
// the read after it, or one write. Several keys must be those of one list as WriteElle cuts it: the
// lists before the last one are full, and are only read.
func (a *action) parts() (parts []action, err error) {
	steps, err := a.steps()
	if err != nil {
		return nil, err
	}
	for i, s := range steps {
		if i > 0 && s.key != steps[i-1].key {
			list, _ := steps[i-1].value.(history.List)
			if s.number != steps[i-1].number+1 || steps[i-1].f != stepRead || len(list) != elleKey {
				return nil, errSeveralKeys
			}
		}
		at := slices.IndexFunc(parts, func(p action) bool { return p.key == s.key })
		switch {
		case at < 0:
			part := *a
			part.key, part.asked, part.answered = s.key, nil, s.value
			switch s.f {
			case stepAppend:
				part.f, part.asked = history.Append, s.value
			case stepWrite:
				part.f, part.asked = history.Write, s.value
			default:
				part.f = history.Read
			}
			parts = append(parts, part)
		case s.f == stepRead && steps[i-1].f == stepAppend && steps[i-1].key == s.key:
			if parts[at].answered = s.value; s.value == nil {
				parts[at].answered = history.List{}
			}
		default:
			return nil, errSeveralKeys
		}
	}
	return parts, nil
}

// steps returns the micro-operations of a transaction, with the results of its reads if it is OK.
func (a *action) steps() ([]step, error) {
	asked, err := a.stepsOf(a.asked)
	if err != nil || a.outcome != history.OK {
		return asked, err
	}
	answered, err := a.stepsOf(a.answered)
	same := func(s, t step) bool { return s.f == t.f && s.key == t.key }
	if err != nil || !slices.EqualFunc(asked, answered, same) {
		return nil, a.formError("its answer is to another transaction:", a.answered, "the micro-operations that it was given, reads with their values")
	}
	return answered, nil
}

func (a *action) stepsOf(v any) ([]step, error) {
	var steps []step
	all, _ := v.(edn.Vector)
	for _, one := range all {
		m, _ := one.(edn.Vector)
		if len(m) != 3 || m[0] != stepAppend && m[0] != stepRead && m[0] != stepWrite {
			steps = nil
			break
		}
		s := step{f: m[0].(edn.Keyword), key: Brief(m[1]), value: m[2]}
		s.number, _ = m[1].(int64)
		switch list := m[2].(type) {
		case edn.Ints:
			s.value = history.List(list)
		case edn.Vector:
			if len(list) == 0 {
				s.value = history.List{}
			}
		}
		steps = append(steps, s)
	}
	if len(steps) == 0 {
		return nil, a.formError("it is not a transaction of appends, reads and writes:", v, wantTransaction)
	}
	return steps, nil
}

// elleKey is the number of entries per key in Elle's transactions.
const elleKey = 16

// WriteElle writes a history of one list, or of one register (model), as transactions for
// Elle. Each operation keeps its index; the nemeses' operations are written unchanged.
//
// Writes and reads of a register become [[:w 0 v]] and [[:r 0 v]] (Elle's rw-register).
//
// Elle's list-append compares whole lists, and a whole list in each answer would take
// quadratic space. So the list is cut into lists of 16 entries, each with its own key: entry
// i is in the list of key i/16. An answer implies how long the list was, and so how it
// began. It becomes a read of the list that holds the last of these entries, and of those
// before it, back to one with an append that was answered. An append reads them, too, which
// orders the lists: an answer from an earlier state makes a cycle, however old that state is.
// An answer that fits no beginning of the list becomes a read of a list that holds one value
// twice, which Elle rejects.
func WriteElle(w io.Writer, ops []history.Op, model string) error {
	return writeElle(w, ops, model, elleKey)
}

func writeElle(w io.Writer, ops []history.Op, model string, perKey int64) error {
	pairs, err := history.Pairs(ops)
	if err != nil {
		return err
	}
	all := actions(ops, pairs)
	txns := make(elleTxns, len(ops))
	if model == Register {
		for i := range all {
			if a := &all[i]; a.f == history.Read {
				txns.add(a, step{f: stepRead, value: a.answered})
			} else {
				txns.add(a, step{f: stepWrite, value: a.asked})
			}
		}
	} else if err := txns.list(all, perKey); err != nil {
		return err
	}
	written := slices.Clone(ops)
	for i := range ops {
		if txn, ok := txns[&ops[i]]; ok {
			written[i].F, written[i].Value = history.Txn, txn
		}
	}
	return history.WriteEDN(w, written)
}

// elleTxns maps the lines of a history to transactions.
type elleTxns map[*history.Op]edn.Vector

// add adds an operation whose answer is known. In its invocation, all reads return nil.
func (t elleTxns) add(a *action, txn ...step) {
	var asked, answered edn.Vector
	for _, s := range txn {
		answered = append(answered, edn.Vector{s.f, s.number, s.value})
		if s.f == stepRead {
			s.value = nil
		}
		asked = append(asked, edn.Vector{s.f, s.number, s.value})
	}
	t[a.pair.Invoke] = asked
	if a.pair.End != nil {
		t[a.pair.End] = asked
		if a.outcome == history.OK {
			t[a.pair.End] = answered
		}
	}
}

func (t elleTxns) list(all []action, perKey int64) error {
	seen, err := observe(all, valueNumbers{})
	if err != nil {
		return err
	}
	for i := range all {
		t.add(&all[i], step{f: stepRead}) // for reads without an answer; the others are replaced below
	}
	l := arrangeForElle(seen, perKey)
	for i := range seen {
		s := &seen[i]
		if s.appends() {
			t.add(s.action, l.append(s)...)
		} else {
			t.add(s.action, l.read(s)...)
		}
	}
	return nil
}

// elleList is the list of a history.
type elleList struct {
	perKey int64
	final  []int64
	place  map[int64]int64 // index of a value
	hashes []uint64        // of the list's prefixes, by length
	sure   int64           // length up to which the hashes are known

	answered map[int64]bool // keys with an append that was answered

	appended int64 // a value of an append: Elle does not judge reads of other values
}

// arrangeForElle infers the list, up to the first entry that cannot come from any append.
func arrangeForElle(all []seen, perKey int64) *elleList {
	a := arranging{longest: min(longest(all), countAppends(all))}
	a.learn(all)
	l := &elleList{perKey: perKey, place: make(map[int64]int64), sure: int64(slices.Index(a.known, false))}
	if l.sure < 0 {
		l.sure = a.longest
	}
	a.take(all)
	a.fill()
	hole := slices.Index(a.known, false)
	a.extend()
	if l.final = a.final; hole >= 0 {
		l.final = a.final[:hole]
	}
	appended := make(map[int64]bool, len(all))
	for i := range all {
		if v := all[i].op.value; all[i].appends() {
			l.appended, appended[v] = v, true
		}
	}
	if end := slices.IndexFunc(l.final, func(v int64) bool { return !appended[v] }); end >= 0 {
		l.final = l.final[:end]
	}
	l.hashes = statesOf(l.final).hashes
	for i, v := range l.final {
		if _, twice := l.place[v]; !twice {
			l.place[v] = int64(i)
		}
	}
	l.answered = make(map[int64]bool)
	for i := range all {
		if at, ok := l.place[all[i].op.value]; ok && all[i].acked() {
			l.answered[at/perKey] = true
		}
	}
	return l
}

// append returns the transaction for an append. If no operation saw the
// value, the append comes last.
func (l *elleList) append(s *seen) []step {
	at, known := l.place[s.op.value]
	if !known {
		at = int64(len(l.final))
	}
	add := step{f: stepAppend, number: at / l.perKey, value: s.op.value}
	switch {
	case s.outcome != history.OK:
		return []step{add}
	case !known || s.op.length > 0 && s.op.length != at+1 || !l.fits(s, at+1):
		return []step{add, {f: stepRead, number: add.number, value: edn.Ints{s.op.value, s.op.value}}}
	}
	reads := l.reads(at/l.perKey, at+1)
	return slices.Insert(reads, len(reads)-1, add)
}

// read returns the transaction for a read.
func (l *elleList) read(s *seen) []step {
	if l.fits(s, s.op.length) {
		return l.reads(s.op.length/l.perKey, s.op.length)
	}
	at, value := int64(0), l.appended
	if len(l.final) > 0 {
		at = max(0, min(s.op.length, int64(len(l.final)))-1)
		value = l.final[at]
	}
	return []step{{f: stepRead, number: at / l.perKey, value: edn.Ints{value, value}}}
}

// reads returns reads of a key, in a list of the given length, and of the keys
// before it, back to one with an append that was answered: without that one, nothing
// would order the key after earlier ones.
func (l *elleList) reads(key, length int64) (steps []step) {
	first := max(0, key-1)
	for first > 0 && !l.answered[first] {
		first--
	}
	for k := first; k <= key; k++ {
		steps = append(steps, step{f: stepRead, number: k, value: edn.Ints(l.final[k*l.perKey : min((k+1)*l.perKey, length)])})
	}
	return steps
}

// fits reports whether an answer is correct for a list of the given length.
func (l *elleList) fits(s *seen, length int64) bool {
	switch {
	case s.impossible != "" || length > int64(len(l.final)):
		return false
	case s.state != nil:
		return slices.Equal(s.state, l.final[:length])
	case s.hashed:
		return length > l.sure || s.op.hash == l.hashes[length]
	case s.op.kind == readEntry:
		return s.op.found == (s.op.index < length) && (!s.op.found || s.op.value == l.final[s.op.index])
	}
	return true
}
