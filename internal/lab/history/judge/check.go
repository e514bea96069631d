package judge

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/edn"
)

// Models that a history can be checked for.
const (
	Auto     = "auto"     // the model that fits the operations
	Append   = "append"   // one list: append and read
	Register = "register" // one register: write (or append), read the value, cas
	Roles    = "roles"    // the list of the multicast roles, with their additional guarantees
)

// Models has the names of all models.
var Models = []string{Auto, Append, Register, Roles}

// DefaultPatience limits the search of a judge and, separately, the search for a witness.
const DefaultPatience = time.Minute

// Check judges a history. The error wraps ErrHistory if the history is invalid or not understood.
// patience limits the search through all keys and, separately, the search for the shortest
// contradictory part; zero means DefaultPatience.
//
// In a history of transactions (Elle's), each key is a list or a register of its own. If every
// transaction is one append, one read, an append and the read after it, or one write on one key,
// each key is judged by itself. Otherwise the transactions, which may append to lists and read
// them, must be strictly serializable. If all values of a register's operations are [key value], as
// from Jepsen's independent generator, each key is a register of its own.
func Check(ops []history.Op, model string, patience time.Duration) (*Verdict, error) {
	began := time.Now()
	pairs, err := history.Pairs(ops)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHistory, err)
	}
	if patience <= 0 {
		patience = DefaultPatience
	}
	c := checking{verdict: &Verdict{Model: model, Counts: count(pairs)}, patience: patience, names: valueNumbers{}}
	c.verdict.faults = slices.ContainsFunc(ops, func(o history.Op) bool { return o.Process == history.Nemesis })
	given := actions(ops, pairs)
	all, err := splitTransactions(given)
	if model == Auto || model == "" {
		c.verdict.Model = modelOf(all)
	}
	switch {
	case errors.Is(err, errSeveralKeys) && c.verdict.Model == Append:
		err = c.transactions(given)
	case err == nil:
		err = c.check(all, c.verdict.Model)
	}
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(ops, func(o history.Op) bool { return o.Batch != nil }) {
		c.verdict.Add("batches", history.Check(new(history.Batches), ops))
	}
	c.verdict.Seconds = time.Since(began).Seconds()
	return c.verdict, nil
}

// modelOf returns the model that fits the operations.
func modelOf(all []action) string {
	for i := range all {
		a := &all[i]
		switch a.f {
		case history.Write, history.CAS:
			return Register
		case history.Read:
			if _, value := (valueNumbers{}).number(a.answered); value {
				return Register
			}
		}
	}
	return Append
}

type checking struct {
	verdict  *Verdict
	patience time.Duration // time left for searches
	names    valueNumbers
	hardest  time.Duration // longest search through one key so far
}

func (c *checking) check(all []action, model string) error {
	subjects, err := split(all)
	if err != nil {
		return err
	}
	until := time.Now().Add(c.patience)
	for _, s := range subjects {
		c.patience = max(time.Until(until), time.Millisecond)
		switch model {
		case Append:
			err = c.list(s)
		case Roles:
			err = c.roles(s)
		case Register:
			err = c.register(s)
		default:
			err = fmt.Errorf("%w: there is no model %q; there are %v", ErrHistory, model, Models)
		}
		if err != nil || c.verdict.Valid == Invalid {
			return err
		}
	}
	return nil
}

// list judges the operations on one list.
func (c *checking) list(s subject) error {
	all, err := observe(s.actions, c.names)
	if err != nil {
		return err
	}
	a := arrange(all)
	result := c.judge(&a)
	if result.Valid == Invalid {
		some := shrink(all, c.patience, func(strong []bool) bool {
			weak := arrange(weaken(all, strong))
			return weak.opinion() == Invalid
		})
		c.verdict.Witness = witnessOf(actionsOf(some))
		result.Detail = s.explain(reasonOf(some))
	}
	c.verdict.add(result)
	c.drawList(&a, all)
	return nil
}

const linearizability = "linearizable"

// undecided is the detail of a check whose search took too long.
const undecided = "check inconclusive: it took too long"

// judge runs both judges on an arranged list. The first one is fast; porcupine
// checks only what the first one accepts.
func (c *checking) judge(a *arranged) Result {
	r := Result{Name: linearizability, Valid: a.opinion(), Detail: a.unknown}
	if r.Valid != Valid || len(a.ops) == 0 {
		return r
	}
	switch r.Valid = searchList(a.ops, a.final, c.patience, windowLength); r.Valid {
	case Unknown:
		r.Detail = undecided
	case Invalid:
		panic("judge: porcupine finds a history wrong that the other judge finds right")
	}
	return r
}

// reasonOf explains a witness, if one sentence is enough for that.
func reasonOf(witness []seen) string {
	if a := arrange(witness); len(witness) == 1 && a.impossible != "" {
		return a.impossible
	}
	if len(witness) != 2 {
		return ""
	}
	first, then := &witness[0], &witness[1]
	if then.ret < first.call {
		first, then = then, first
	}
	stale := then.op.length < first.op.length || then.appends() && then.op.length == first.op.length
	answered := then.outcome == history.OK && (then.op.length > 0 || !then.appends())
	if first.ret < then.call && first.op.length > 0 && answered && stale {
		return fmt.Sprintf("operation %d began after operation %d had ended, and saw an earlier state", then.pair.Invoke.Index, first.pair.Invoke.Index)
	}
	return ""
}

// weaken keeps the strong operations as they are, and makes the others weak.
func weaken(all []seen, strong []bool) []seen {
	some := make([]seen, 0, len(all))
	for i := range all {
		if strong[i] {
			some = append(some, all[i])
		} else if w, ok := all[i].weak(); ok {
			some = append(some, w)
		}
	}
	return some
}

// mostDrawn is how many states of the list are drawn before and after a witness, or before the end.
const mostDrawn = 100

func (c *checking) drawList(a *arranged, all []seen) {
	middle := int64(len(a.final))
	if w := c.verdict.Witness; len(w) > 0 {
		for i := range all {
			if all[i].pair.Invoke.Index == w[0].Index && all[i].op.length > 0 {
				middle = all[i].op.length
			}
		}
	}
	ops, final := a.ops, a.final
	c.verdict.view = func(w io.Writer) error {
		return viewList(w, ops, final, middle-mostDrawn, middle+mostDrawn)
	}
}

// ErrHistory is returned for a history that is not understood.
var ErrHistory = errors.New("this history can't be judged")

// action is an operation of a client on one list or register.
type action struct {
	pair      *history.Pair
	key       string // of its list or register; empty if there is only one
	f         history.F
	asked     any // the value it was given
	answered  any // if the outcome is OK
	outcome   history.Type
	call, ret int64 // in nanoseconds, all different; ret is forever if the outcome is unknown
}

// formError returns an error about an operation. want describes the correct form.
func (a *action) formError(what string, v any, want string) error {
	return fmt.Errorf("%w: operation %d (%s): %s %s; want %s", ErrHistory, a.pair.Invoke.Index, a.f, what, Brief(v), want)
}

// Correct forms of operations and their answers.
const (
	wantAppend       = "a number, a string or a keyword"
	wantAppendAnswer = "the value, the whole list, {:appended-value v :index i} or {:appended-value v :new-state [...]}"
	wantList         = "the whole list, {:length n} or {:index i :value v :length n}"
	wantWrite        = "a value or :absent, or [key value] where all operations have keys"
	wantSwap         = "[old new], or [key [old new]] where all operations have keys"
	wantTransaction  = "[:append k v], [:r k nil] or [:w k v]"
)

// wantKeyed returns the correct form of an operation if all operations have keys.
func wantKeyed(f history.F) string {
	switch f {
	case history.CAS:
		return "[key [old new]]"
	case history.Read:
		return "[key nil]"
	}
	return "[key value]"
}

// clock assigns a time to each line of a history, later than that of the previous line. Only the
// order of the lines matters; the times are for people.
func clock(ops []history.Op) []int64 {
	times := make([]int64, len(ops)+1)
	last := int64(0)
	for i := range ops {
		const longest = math.MaxInt64 / 4 // later than any clock, without overflow
		if t := ops[i].Time; t > last && t < longest {
			last = t - 1
		}
		last++
		times[i] = last
	}
	times[len(ops)] = forever
	return times
}

// actions returns the clients' operations with their times.
func actions(ops []history.Op, pairs []history.Pair) []action {
	times := clock(ops)
	all := make([]action, len(pairs))
	for i := range pairs {
		p := &pairs[i]
		a := action{pair: p, f: p.Invoke.F, asked: p.Invoke.Value, outcome: p.Outcome(), call: times[p.Began], ret: times[p.Ended]}
		if a.outcome == history.OK {
			a.answered = p.End.Value
		}
		if a.outcome == history.Info {
			a.ret = forever
		}
		all[i] = a
	}
	return all
}

// valueNumbers assigns numbers to values that are not integers, so that lists and
// registers always contain integers.
type valueNumbers map[any]int64

// reserved is the limit of the numbers that names assigns, which are so
// low that they are never appended.
const reserved = math.MinInt64 + 1<<40

// number returns the number of a value. ok is false for nil, history.Absent and collections.
func (n valueNumbers) number(v any) (int64, bool) {
	if nothing(v) {
		return 0, false
	}
	switch v := v.(type) {
	case int64:
		if v >= reserved {
			return v, true
		}
	case float64:
		if math.IsNaN(v) {
			return 0, false
		}
	case string, bool, edn.Keyword, edn.Symbol, edn.Number, edn.Char:
	default:
		return 0, false
	}
	if _, known := n[v]; !known {
		n[v] = math.MinInt64 + int64(len(n))
	}
	return n[v], true
}

// list returns the numbers of a whole list.
func (n valueNumbers) list(v any) ([]int64, bool) {
	switch v := v.(type) {
	case history.List:
		return v, true
	case edn.Vector:
		all := make([]int64, len(v))
		for i, one := range v {
			var ok bool
			if all[i], ok = n.number(one); !ok {
				return nil, false
			}
		}
		return all, true
	}
	return nil, false
}

// subject is one list or register, and the operations on it.
type subject struct {
	key     string // empty if there is only one
	actions []action
}

// of returns the part of a message that names the key.
func (s subject) of() string {
	if s.key == "" {
		return ""
	}
	return " on key " + s.key
}

// explain returns the text above a witness. The reason may be empty.
func (s subject) explain(reason string) string {
	if reason != "" {
		reason = ": " + reason
	}
	return fmt.Sprintf("The history is not linearizable%s. These operations%s contradict each other, whatever else happened:", reason, s.of())
}

// split groups the operations by key. A history without keys is one subject.
func split(all []action) ([]subject, error) {
	var with, without *action
	if !slices.ContainsFunc(all, func(a action) bool { return a.key != "" }) { // transactions have their keys already
		with, without = keyed(all)
	}
	if with != nil && without != nil {
		return nil, without.formError(fmt.Sprintf("operation %d has a key, and this one has none:", with.pair.Invoke.Index), without.asked, wantKeyed(without.f))
	}
	byKey := map[string][]action{}
	for _, a := range all {
		if with != nil {
			if err := a.takeKey(); err != nil {
				return nil, err
			}
		}
		byKey[a.key] = append(byKey[a.key], a)
	}
	if len(byKey) == 0 {
		return []subject{{}}, nil
	}
	var subjects []subject
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		subjects = append(subjects, subject{key, byKey[key]})
	}
	return subjects, nil
}

// keyed returns a register operation of the form [key value], and one of another
// form. Each is nil if there is none.
func keyed(all []action) (with, without *action) {
	for i := range all {
		a := &all[i]
		_, value, pair := pairOf(a.asked)
		_, _, swap := pairOf(value)
		_, plainSwap := a.asked.(history.Swap)
		switch {
		case a.f == history.Append:
			return nil, a
		case !pair, plainSwap, a.f == history.CAS && !swap:
			without = cmp.Or(without, a)
		default:
			with = cmp.Or(with, a)
		}
	}
	return with, without
}

// intsOf returns the integers of a vector that contains only integers.
func intsOf(v any) []int64 {
	switch v := v.(type) {
	case history.List:
		return v
	case edn.Ints:
		return v
	}
	return nil
}

func pairOf(v any) (key, value any, ok bool) {
	if two := intsOf(v); len(two) == 2 {
		return two[0], two[1], true
	}
	if two, _ := v.(edn.Vector); len(two) == 2 {
		return two[0], two[1], true
	}
	return nil, nil, false
}

// takeKey moves the key of [key value], in the operation and in its answer, to a.key.
func (a *action) takeKey() error {
	key, asked, _ := pairOf(a.asked)
	a.key, a.asked = Brief(key), asked
	if two := intsOf(asked); a.f == history.CAS && len(two) == 2 {
		a.asked = history.Swap{Old: two[0], New: two[1]} // as in histories without keys
	}
	if a.outcome != history.OK {
		return nil
	}
	answeredKey, answered, ok := pairOf(a.answered)
	if !ok || Brief(answeredKey) != a.key {
		return a.formError("its answer is not of its key:", a.answered, "[key value] with the key that it was given")
	}
	a.answered = answered
	return nil
}

// Checker is Check as a history.Checker. It judges the history at its end.
type Checker struct {
	Model    string
	Patience time.Duration
	ops      []history.Op
}

// Add implements history.Checker.
func (c *Checker) Add(o history.Op) error {
	o.Index = len(c.ops)
	c.ops = append(c.ops, o)
	return nil
}

// ErrViolated is returned by Checker.Finish, with the shortest witness, for a history that a check refutes.
var ErrViolated = errors.New("the history is wrong")

// Finish implements history.Checker.
func (c *Checker) Finish() error {
	v, err := Check(c.ops, c.Model, c.Patience)
	switch {
	case err != nil || v.Valid == Valid:
		return err
	case v.Valid == Unknown:
		return fmt.Errorf("check inconclusive: %+v", v.Checks)
	}
	return fmt.Errorf("%w: %s\n%s", ErrViolated, v.Explanation, v.Witness.Table())
}
