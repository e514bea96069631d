package inspect

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"

	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/protocol"
)

// Match is a value that Find has found.
type Match struct {
	Command // it has an Index if it is appended or trimmed
	// Verdict is decided for a command in a decided value whose index is unknown, or that has none: a
	// repetition, a part of a large value or an atomic batch, or a command whose condition has failed.
	Verdict  Verdict            `json:"verdict"`
	Instance *protocol.Instance `json:"instance"` // nil: these stores have no votes that show it
	Ballot   *Ballot            `json:"ballot"`   // of a decided value, the first one with a majority, or else the highest
	Voters   []protocol.NodeID  `json:"voters"`   // in that ballot, as far as these stores show
	// Unproven reports that the index and the instance were paired by the value, as ExplainIndex describes.
	Unproven bool `json:"unproven,omitempty"`
}

// maxPaired is the number of commands that Find pairs with the values in a checkpoint, in about 64 MiB (rule 8).
const maxPaired = 256 << 10

// Find visits the values that contain a text, in the lists of some stores of one cluster and in their votes, from old
// to new. A value is valid only during the call of visit. The notes say, for people, what the search may have missed.
// If a store changes meanwhile, Find searches the rest, and then returns the error of Chunks.
func Find(folders []*Folder, text string, visit func(Match) error) (notes []string, err error) {
	r, err := newReplay(folders, wholeLog, func(f *Folder) bool { return f.State().Saved.Applied == 0 })
	if err != nil {
		return nil, err
	}
	s := &search{replay: r, lists: newListSearch(folders, text), visit: visit}
	s.trace = newTrace(s.lists.selects, maxPaired)
	next, stop := iter.Pull(s.lists.values())
	defer stop()
	s.nextListed = next
	s.listed, s.more = next()

	for i := range r.votes.after(0) {
		if err := cmp.Or(s.instance(i), r.err()); err != nil {
			return nil, err
		}
	}
	if err := s.visitListedBelow(math.MaxUint64); err != nil {
		return nil, err
	}
	return s.notes(), cmp.Or(r.err(), s.lists.err)
}

// search merges two ascending series: the instances that have votes, and the selected values of the lists.
type search struct {
	*replay
	lists *listSearch
	visit func(Match) error

	listed     placed // the next value of the lists, if there are more
	more       bool
	nextListed func() (placed, bool)

	trace   *trace   // for the instances that the replay does not prove; nil once paired is set
	paired  []origin // by instance
	partial bool     // older commands were not paired, for lack of memory
}

// instance visits the matches in the votes for an instance, and the values of the lists before them.
func (s *search) instance(i protocol.Instance) error {
	indexed := map[payloadSum]int{} // counts the commands that are visited with an index
	visitAppended := s.visitReplayed
	var older uint64
	if s.advance(i) {
		older = s.list.Values() - uint64(len(s.latest))
	} else {
		visitAppended = s.visitPaired
		older = s.firstWithVotes(i)
	}
	if err := s.visitListedBelow(older); err != nil {
		return err
	}
	chosen := s.chosen(i)
	if chosen != nil {
		if err := visitAppended(matchIn(i, chosen, VerdictAppended), indexed); err != nil {
			return err
		}
	}
	verdict, others := s.unproven(i), s.unproven(i)
	if s.proven(i) != nil {
		verdict, others = VerdictDecided, VerdictDropped
	}
	for _, b := range s.votes.of(i) {
		if chosen == nil || !bytes.Equal(b.value, chosen.value) {
			if err := s.visitCommands(b.value, matchIn(i, b, others), nil); err != nil {
				return err
			}
		}
	}
	if chosen == nil {
		return nil
	}
	return s.visitCommands(chosen.value, matchIn(i, chosen, verdict), indexed)
}

// advance applies an instance, and reports whether the stores prove all instances from a checkpoint up to it.
func (s *search) advance(i protocol.Instance) bool {
	skipsAhead := func(f *Folder) bool {
		state := f.State()
		return state.List != nil && s.list.Applied() < state.Saved.Applied && state.Saved.Applied < i
	}
	if slices.ContainsFunc(s.folders, skipsAhead) {
		_ = s.restart(skipsAhead) // State has restored the same head
	}
	s.run(func() bool { // the instances between two with votes
		next := s.list.Applied() + 1
		return s.unsupported || next == i || s.learned(next) == nil
	})
	return !s.unsupported && s.list.Applied()+1 == i && s.proven(i) != nil && s.step() && !s.unsupported
}

// firstWithVotes returns the lowest index that an instance from i on may be shown to have appended. The replay is stuck before i.
func (s *search) firstWithVotes(i protocol.Instance) uint64 {
	first := uint64(math.MaxUint64)
	for _, f := range s.folders {
		if checkpoint := f.State().List; checkpoint != nil && checkpoint.Applied() >= i { // the replay continues there
			first = min(first, checkpoint.Values())
			s.pair()
		}
	}
	for len(s.paired) > 0 && s.paired[0].instance < i { // the replay has proven that instance
		s.paired = s.paired[1:]
	}
	if len(s.paired) > 0 {
		first = min(first, s.paired[0].index)
	}
	return first
}

// chosen is likeliest, with the highest vote for the value in place of a recorded decision.
func (r *replay) chosen(i protocol.Instance) *ballot {
	b := r.likeliest(i)
	if b == nil || !b.ballot.IsZero() {
		return b
	}
	for _, vote := range slices.Backward(r.votes.of(i)) {
		if bytes.Equal(vote.value, b.value) {
			return vote
		}
	}
	return b
}

// matchIn returns a Match without a command.
func matchIn(i protocol.Instance, b *ballot, verdict Verdict) Match {
	m := Match{Verdict: verdict, Instance: &i, Voters: []protocol.NodeID{}}
	if !b.ballot.IsZero() {
		m.Ballot = &Ballot{b.ballot}
		m.Voters = idsOf(b.by)
	}
	return m
}

// visitReplayed visits the values that the replay has just appended.
func (s *search) visitReplayed(m Match, indexed map[payloadSum]int) error {
	for _, p := range s.latest {
		if !s.lists.selects(p.asEntry()) {
			continue
		}
		if s.more && s.listed.index == p.index && bytes.Equal(s.listed.payload, p.payload) {
			s.listed, s.more = s.nextListed()
		}
		indexed[sumOf(p.payload)]++
		if err := s.visitValue(p, m); err != nil {
			return err
		}
	}
	return nil
}

// visitPaired visits the values in the lists that an instance has most likely appended.
func (s *search) visitPaired(m Match, indexed map[payloadSum]int) error {
	m.Unproven = true
	for ; len(s.paired) > 0 && s.paired[0].instance == *m.Instance; s.paired = s.paired[1:] {
		o := s.paired[0]
		if err := s.visitListedBelow(o.index); err != nil {
			return err
		}
		if p := s.listed; s.more && p.index == o.index {
			s.listed, s.more = s.nextListed()
			indexed[sumOf(p.payload)]++
			if err := s.visitValue(p, m); err != nil {
				return err
			}
		}
	}
	return nil
}

// pair finds the origins of the selected values in the most advanced checkpoint, once.
func (s *search) pair() {
	t := s.trace
	if s.trace = nil; t == nil || len(s.lists.folders) == 0 {
		return
	}
	f := slices.MaxFunc(s.lists.folders, func(a, b *Folder) int { return cmp.Compare(a.State().Saved.Applied, b.State().Saved.Applied) })
	for o := range s.origins(f, t, f.State().firstChunk()) {
		if s.paired = append(s.paired, o); len(s.paired) == t.maxSpans {
			break
		}
	}
	s.partial = t.dropped || len(s.paired) == t.maxSpans
	slices.SortFunc(s.paired, func(a, b origin) int {
		return cmp.Or(cmp.Compare(a.instance, b.instance), cmp.Compare(a.index, b.index))
	})
}

// visitListedBelow visits the remaining values of the lists below an index. No votes were found for them.
func (s *search) visitListedBelow(index uint64) error {
	for ; s.more && s.listed.index < index; s.listed, s.more = s.nextListed() {
		if err := s.visitValue(s.listed, Match{Verdict: VerdictAppended, Voters: []protocol.NodeID{}}); err != nil {
			return err
		}
	}
	return nil
}

// visitValue visits a selected value, unless it is a large one without the text.
func (s *search) visitValue(p placed, m Match) error {
	e := s.lists.whole(p)
	if !s.lists.contains(e) {
		return nil
	}
	m.Command = CommandOf(e)
	m.Index = &p.index
	if p.index < s.lists.first {
		m.Verdict = VerdictTrimmed
	}
	return s.visit(m)
}

// visitCommands visits the commands of a value that contain the text, except those that indexed counts.
func (s *search) visitCommands(v protocol.Value, m Match, indexed map[payloadSum]int) error {
	for run := range runsOf(v) {
		for e := range list.WithParts(0, run.Block) {
			if !s.lists.contains(e) {
				continue
			}
			if sum := sumOf(e.Payload); indexed[sum] > 0 {
				indexed[sum]--
				continue
			}
			m.Command = CommandOf(e)
			if err := s.visit(m); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *search) notes() []string {
	notes := slices.Concat(s.copies, s.caveats())
	const partly = "the values below index %d are %s, and were searched only where a store or a vote still has them"
	if s.lists.start > s.lists.first {
		notes = append(notes, fmt.Sprintf(partly, s.lists.start, "replaced by an image"))
	} else if s.lists.first > 0 {
		notes = append(notes, fmt.Sprintf(partly, s.lists.first, "trimmed"))
	}
	if s.partial {
		notes = append(notes, fmt.Sprintf("at most the last %s matches in a checkpoint were paired with their votes; search for a longer text", terminal.Number(maxPaired)))
	}
	return notes
}
