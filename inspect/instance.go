package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/protocol"
)

// Verdict is what some stores show of an instance.
type Verdict string

// The verdicts of an Explanation.
const (
	VerdictDecided    Verdict = "decided"
	VerdictOpen       Verdict = "open"        // these stores do not prove a decision; there may be one
	VerdictCompacted  Verdict = "compacted"   // it is decided, but checkpoints have replaced all votes
	VerdictNotReached Verdict = "not reached" // no store knows of it, or of a later one
)

// Further verdicts, on votes and their values. A Flight is decided, open or unknown. A Match has any of these, or is decided or open.
const (
	VerdictUnknown  Verdict = "unknown"  // these stores do not show the voters, or which value a checkpoint has applied
	VerdictDropped  Verdict = "dropped"  // another value was decided for the instance
	VerdictAppended Verdict = "appended" // it is in the list
	VerdictTrimmed  Verdict = "trimmed"  // it was in the list
)

// Explanation is the result of Explain.
type Explanation struct {
	Instance protocol.Instance `json:"instance"`
	Verdict  Verdict           `json:"verdict"`
	Reason   string            `json:"reason"`
	// Ballot and Majority are the votes that prove the decision, if the stores have them.
	Ballot   *Ballot           `json:"ballot,omitempty"`
	Majority []protocol.NodeID `json:"majority,omitempty"`
	Stores   []Witness         `json:"stores"`
	Values   []Proposal        `json:"values"` // each different value that has a vote, or is recorded as decided
	Notes    []string          `json:"notes,omitempty"`
}

// Witness is what one store knows of an instance.
type Witness struct {
	Dir     string            `json:"dir"`
	Name    string            `json:"name"`    // role and id
	Applied protocol.Instance `json:"applied"` // by its checkpoint
	Votes   []Cast            `json:"votes"`   // by ascending ballot
}

// Cast is a vote in a Witness.
type Cast struct {
	Ballot Ballot `json:"ballot"`
	Value  int    `json:"value"` // position in Explanation.Values
}

// Proposal is a value that has a vote, or is recorded as decided.
type Proposal struct {
	Decided  bool      `json:"decided"` // these stores prove it
	Items    []string  `json:"items"`   // see Items; none in a no-op
	Commands []Command `json:"commands"`
}

// Command is a command in a value.
type Command struct {
	// Index is the position in the list as clients count it. It is nil if the command
	// is not a value of the list, or if the stores do not show its position.
	Index *uint64 `json:"index"`
	Text  string  `json:"value"`           // if it is UTF-8
	Bytes []byte  `json:"bytes,omitempty"` // otherwise
	Part  bool    `json:"part,omitempty"`  // it is a part of a large command or value
	// Note describes an entry of package engine: a time, a new term, a member's
	// metadata, or the term in which the command in Text or Bytes is applied.
	Note string `json:"note,omitempty"`
}

// Explain returns the votes of some stores of one cluster for an instance, and what follows from them.
func Explain(folders []*Folder, i protocol.Instance) (Explanation, error) {
	return summarizeAll(folders, func() (Explanation, error) { return explainInstance(folders, i) })
}

func explainInstance(folders []*Folder, i protocol.Instance) (Explanation, error) {
	r, err := newReplay(folders, wholeLog, func(f *Folder) bool { return f.State().Saved.Applied < i })
	if err != nil {
		return Explanation{}, err
	}
	r.run(func() bool { return r.list.Applied() == i })
	return r.explain(i, nil)
}

// ErrNoInstance is returned by ExplainIndex if the stores do not show which instance has appended a value.
var ErrNoInstance = errors.New("instance unknown")

// ExplainIndex is Explain for the instance that has appended the value at an index of the list. No
// store records that instance. Applying the votes since an earlier checkpoint proves it. If the logs no
// longer have them all, the value is matched with the remaining votes, and a note states that the
// instance is not proven. For a trimmed value, the error is both ErrNoInstance and list.ErrTrimmed.
func ExplainIndex(folders []*Folder, index uint64) (Explanation, error) {
	return summarizeAll(folders, func() (Explanation, error) { return explainIndex(folders, index) })
}

func explainIndex(folders []*Folder, index uint64) (Explanation, error) {
	r, err := newReplay(folders, wholeLog, func(*Folder) bool { return true })
	if err != nil {
		return Explanation{}, err
	}
	i, matched, err := r.find(index)
	if err != nil {
		return Explanation{}, cmp.Or(r.err(), err)
	}
	e, err := r.explain(i, matched)
	if !e.has(func(at uint64) bool { return at == index }) {
		e.Notes = append(e.Notes, fmt.Sprintf("the instance appends value %d, but shows no command for it: the command is in an earlier part of an atomic batch, or its session no longer records it", index))
	}
	return e, err
}

// find returns the instance that has appended a value. matched is nil if the replay has found it.
func (r *replay) find(index uint64) (i protocol.Instance, matched *origin, err error) {
	r.run(func() bool { return false }) // the instances after the last checkpoint may trim, too
	if first := r.list.Front().First; index < first {
		return 0, nil, fmt.Errorf("%w: value %d was %w; the first retained index is %d", ErrNoInstance, index, list.ErrTrimmed, first)
	}
	if index >= r.list.Values() {
		return 0, nil, fmt.Errorf("%w: these stores prove only that the list has %s, after instance %s; name the stores of a majority, or a lower index", ErrNoInstance, terminal.Count(r.list.Values(), "value", "values"), r.list.Applied())
	}
	if err := r.restart(func(f *Folder) bool { return f.State().List.Values() <= index }); err != nil {
		return 0, nil, err
	}
	r.run(func() bool { return r.list.Values() > index })
	if i = r.list.Applied(); r.list.Values() > index && r.appended(i) != nil {
		return i, nil, nil
	}
	later := slices.DeleteFunc(slices.Clone(r.folders), func(f *Folder) bool {
		s := f.State()
		return !s.keepsList() || s.List.Values() <= index
	})
	if len(later) == 0 {
		return 0, nil, fmt.Errorf("%w: none of these stores keeps value %d; name the stores of more members", ErrNoInstance, index)
	}
	// The nearest checkpoint depends on the fewest votes.
	nearest := slices.MinFunc(later, func(a, b *Folder) int { return cmp.Compare(a.State().Saved.Applied, b.State().Saved.Applied) })
	if matched = r.match(nearest, index); matched == nil {
		return 0, nil, fmt.Errorf("%w: value %d is in a checkpoint, but the votes that show its instance are compacted or in other stores; 'paxos export' prints the value", ErrNoInstance, index)
	}
	return matched.instance, matched, nil
}

// has reports whether a command of the instance has an index that matches.
func (e *Explanation) has(matches func(index uint64) bool) bool {
	return slices.ContainsFunc(e.Values, func(p Proposal) bool {
		return slices.ContainsFunc(p.Commands, func(c Command) bool { return c.Index != nil && matches(*c.Index) })
	})
}

// explain explains an instance. The replay has advanced as far as possible towards its end. matched may be nil.
func (r *replay) explain(i protocol.Instance, matched *origin) (Explanation, error) {
	e := Explanation{Instance: i, Values: []Proposal{}, Notes: r.copies}
	var values []protocol.Value
	for _, f := range r.folders {
		w := Witness{Dir: f.dir, Name: f.name(), Applied: f.State().Saved.Applied, Votes: []Cast{}}
		for _, b := range r.votes.of(i) {
			if !slices.Contains(b.by, f) {
				continue
			}
			at := slices.IndexFunc(values, func(v protocol.Value) bool { return bytes.Equal(v, b.value) })
			if at < 0 {
				at, values = len(values), append(values, b.value)
			}
			w.Votes = append(w.Votes, Cast{Ballot: Ballot{b.ballot}, Value: at})
		}
		e.Stores = append(e.Stores, w)
	}
	r.judge(&e)
	decided := r.proven(i)
	if decided != nil && !slices.ContainsFunc(values, func(v protocol.Value) bool { return bytes.Equal(v, decided.value) }) {
		values = append(values, decided.value) // a learner has it without a vote
	}
	appended := r.appended(i)
	// If the replay is certain, it has the last word. Otherwise, checkpoints may have the indexes of the
	// value that is decided, or most likely is. They do not record which instance has appended it.
	var likely *ballot
	if r.list.Applied() != i || r.guessed || matched != nil {
		likely = r.likeliest(i)
	}
	for _, v := range values {
		e.Values = append(e.Values, Proposal{
			Decided:  decided != nil && bytes.Equal(v, decided.value),
			Items:    append([]string{}, Items(v)...),
			Commands: r.commands(v, appended, matched, likely != nil && bytes.Equal(v, likely.value)),
		})
	}
	if likely != nil && (matched != nil || appended != nil || e.has(func(uint64) bool { return true })) {
		e.Notes = append(e.Notes, "the list has these values at these indexes, but these stores do not prove that this instance has appended them")
	}
	return e, r.err()
}

// judge sets the verdict.
func (r *replay) judge(e *Explanation) {
	i := e.Instance
	voters := r.voters(i)
	furthest := slices.MaxFunc(e.Stores, func(a, b Witness) int { return cmp.Compare(a.Applied, b.Applied) })
	inCheckpoint := fmt.Sprintf("the checkpoint of %s has applied all instances up to %s", furthest.Name, furthest.Applied)
	decided := r.majority(i)
	switch {
	case decided != nil:
		e.Verdict, e.Ballot, e.Majority = VerdictDecided, &Ballot{decided.ballot}, r.counted(decided, voters)
		e.Reason = fmt.Sprintf("a majority voted in ballot %s: %s, of the voters %s", decided.ballot, names(e.Majority), names(voters))
	case r.learned(i) != nil:
		e.Verdict = VerdictDecided
		e.Reason = fmt.Sprintf("the log of %s records the decision", r.learned(i).by[0].name())
	case i <= furthest.Applied && len(r.votes.of(i)) == 0:
		e.Verdict, e.Reason = VerdictCompacted, inCheckpoint+", so it is decided; no log has a vote for it any more"
	case i <= furthest.Applied && r.lacksVoters():
		e.Verdict, e.Reason = VerdictDecided, inCheckpoint+"; "+noVoters
	case i <= furthest.Applied && voters == nil:
		e.Verdict, e.Reason = VerdictDecided, inCheckpoint+"; these stores no longer show which members voted on it"
	case i <= furthest.Applied:
		e.Verdict, e.Reason = VerdictDecided, inCheckpoint+"; the votes in these stores are too few to prove the value"
	case i > r.votes.highest:
		e.Verdict, e.Reason = VerdictNotReached, fmt.Sprintf("the highest instance in these stores is %s", max(r.applied, r.list.Applied(), r.votes.highest))
	case r.lacksVoters():
		e.Verdict, e.Reason = VerdictOpen, noVoters
	case voters == nil:
		e.Verdict, e.Reason = VerdictOpen, "these stores do not show which members vote on it"
	default:
		e.Verdict, e.Reason = VerdictOpen, fmt.Sprintf("no ballot has the votes of %d of the voters %s", len(voters)/2+1, names(voters))
		if absent := slices.DeleteFunc(slices.Clone(voters), r.hasVoter); len(absent) > 0 {
			e.Reason += fmt.Sprintf("; the votes of %s were not read, and may decide it", names(absent))
		}
	}
}

// names returns "1", "1 and 2", "1, 2 and 3" and so on.
func names(ids []protocol.NodeID) string {
	var all []string
	for _, id := range ids {
		all = append(all, id.String())
	}
	if last := len(all) - 1; last > 0 {
		return strings.Join(all[:last], ", ") + " and " + all[last]
	}
	return strings.Join(all, "")
}
