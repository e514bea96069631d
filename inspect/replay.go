package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"paxos/internal/core/large"
	"paxos/list"
	"paxos/protocol"
)

// replay applies the votes in the logs of some stores to a list, as a learner would. That shows
// the voters of an instance and the indexes of its commands, which no store records.
type replay struct {
	folders []*Folder
	counts  map[*Folder]bool // see Difference.acceptors
	copies  []string

	list    *list.State // without entries
	guessed bool        // it has applied a value that these stores do not prove
	latest  []placed    // the values that the last instance has appended

	unsupported bool // the last instance has a command of a later release, so the list is wrong

	votes   *ballots
	applied protocol.Instance // by the most advanced checkpoint
}

// placed is a value of the list.
type placed struct {
	entry, index uint64
	payload      []byte
	part         bool // see list.Entry
}

func (p placed) asEntry() list.Entry {
	return list.Entry{Index: p.entry, Payload: p.payload, Part: p.part}
}

// newReplay reads the stores, and begins as restart does.
func newReplay(folders []*Folder, from logStart, earlyEnough func(*Folder) bool) (*replay, error) {
	for _, f := range folders {
		f.State() // before anything slow, so that the states are of nearly one time
	}
	var d Difference
	if d.foreign(folders); len(d.Foreign) > 0 {
		return nil, errors.New(d.Foreign[0] + "; name the stores of one cluster")
	}
	if err := checkVoters(folders); err != nil {
		return nil, err
	}
	votes, err := readBallots(folders, from)
	if err != nil {
		return nil, err
	}
	r := &replay{folders: folders, counts: d.acceptors(folders), votes: votes}
	r.copies = d.Copies
	return r, r.restart(earlyEnough)
}

// restart begins at the most advanced checkpoint that is early enough, or else at an empty list.
func (r *replay) restart(earlyEnough func(*Folder) bool) error {
	options := list.Options{SessionsOnly: true, OnAppend: r.onAppend}
	var start *State
	for _, f := range r.folders {
		s := f.State()
		r.applied = max(r.applied, s.Saved.Applied)
		if s.List == nil {
			continue
		}
		r.applied = max(r.applied, s.List.Applied()) // it differs if the state record is damaged
		if first := s.List.Members().First; len(first) > 0 {
			options.Members = list.FirstMembers(first)
		}
		if earlyEnough(f) && (start == nil || s.Saved.Applied > start.Saved.Applied) {
			start = s
		}
	}
	r.list = list.New(options)
	r.guessed = false
	if start == nil {
		return nil
	}
	return r.list.Restore(start.Restored.Head)
}

// err returns an error that has kept the replay from reading a store, if any.
func (r *replay) err() error {
	err := r.votes.err
	for _, f := range r.folders {
		err = cmp.Or(err, f.ctx.Err(), f.Err())
	}
	return err
}

// caveats returns why there may be more votes and decisions than the replay has seen, for people.
func (r *replay) caveats() (reasons []string) {
	if absent := slices.DeleteFunc(r.latestVoters(), r.hasVoter); len(absent) > 0 {
		reasons = append(reasons, fmt.Sprintf("the votes of %s were not read, so more may be decided", names(absent)))
	}
	if r.lacksVoters() {
		reasons = append(reasons, noVoters)
	}
	if r.unsupported {
		reasons = append(reasons, fmt.Sprintf("this program cannot apply instance %s; use the version that wrote it", r.list.Applied()))
	}
	for _, f := range r.folders {
		if f.missed.log {
			reasons = append(reasons, f.dir+": the store changed before its log was read, so promises and votes may be missing")
		}
		if at, damaged := r.votes.damage[f]; damaged && len(f.damage) == 0 { // before the checkpoint, it is no Finding
			reasons = append(reasons, fmt.Sprintf("%s: damage in the log, from %s on, may hide promises and votes", f.dir, at))
		}
	}
	return reasons
}

// run applies instances until done returns true, or the next value is unknown.
func (r *replay) run(done func() bool) {
	for !done() && r.step() {
	}
}

// step applies the next instance, and reports whether that was possible.
func (r *replay) step() bool {
	i := r.list.Applied() + 1
	b := r.likeliest(i)
	if b == nil {
		return false
	}
	r.guessed = r.guessed || r.proven(i) == nil
	r.latest = nil
	first := r.list.Values()
	var effects protocol.Effects
	r.list.Apply(i, b.value, &effects)
	r.unsupported = effects.Unknown != nil
	for n := range r.latest {
		r.latest[n].index = first + uint64(n)
	}
	return true
}

// likeliest returns the votes for the value of an instance that is known to be decided, or nil.
func (r *replay) likeliest(i protocol.Instance) *ballot {
	b := r.proven(i)
	if votes := r.votes.of(i); b == nil && i <= r.applied && len(votes) > 0 {
		return votes[len(votes)-1] // it is decided, and nearly always in the highest ballot
	}
	return b
}

// proven returns the decided value of an instance, if a majority or a recorded decision proves it, or nil.
func (r *replay) proven(i protocol.Instance) *ballot {
	return cmp.Or(r.majority(i), r.learned(i))
}

// learned returns the decision of an instance with the first store whose log records it, or nil. It has no ballot.
func (r *replay) learned(i protocol.Instance) *ballot {
	for _, f := range r.folders {
		if s := f.State(); s.Saved.Applied < i && i <= s.Decided() {
			return &ballot{value: s.Restored.Learned[i-s.Saved.Applied-1].Value, by: []*Folder{f}}
		}
	}
	return nil
}

// onAppend is list.Options.OnAppend.
func (r *replay) onAppend(first uint64, _ int, block []byte) {
	var values []placed
	for e := range list.WithParts(first, block) {
		if !e.Fragment() {
			values = append(values, placed{entry: e.Index, payload: e.Payload, part: e.Part})
		}
	}
	r.latest = append(r.latest, values...)
}

// appended returns the values that an instance has appended, if it is the last one that was applied.
func (r *replay) appended(i protocol.Instance) []placed {
	if r.list.Applied() != i || r.guessed && !r.inList(r.latest) {
		return nil
	}
	return r.latest
}

// inList reports whether the list of a checkpoint has some values, which are in the order of their entries.
func (r *replay) inList(values []placed) bool {
	return len(values) > 0 && slices.ContainsFunc(r.folders, func(f *Folder) bool {
		rest := values
		_ = f.EntriesWithParts(rest[0].entry, func(e list.Entry) error { // Folder.missed or Err records any other error than the one below
			if e.Index == rest[0].entry && bytes.Equal(e.Payload, rest[0].payload) {
				rest = rest[1:]
			}
			if len(rest) == 0 || e.Index >= rest[0].entry {
				return errStopped
			}
			return nil
		})
		return len(rest) == 0
	})
}

// runsOf iterates over the runs in a value, up to its first malformed item, which Items reports.
func runsOf(v protocol.Value) iter.Seq[protocol.Run] {
	return func(yield func(protocol.Run) bool) {
		for len(v) > 0 {
			item, rest, err := v.Next()
			if err != nil || item.Run.Count > 0 && !yield(item.Run) {
				return
			}
			v = rest
		}
	}
}

// commands returns the commands in a value. appended has what the replay of its instance has appended. matched may be nil.
func (r *replay) commands(v protocol.Value, appended []placed, matched *origin, askCheckpoints bool) []Command {
	commands := []Command{}
	for run := range runsOf(v) {
		indexes := r.indexes(run, appended, askCheckpoints)
		if askCheckpoints && matched != nil && matched.session == run.Session {
			indexes[uint64(matched.seq)] = &matched.index
		}
		for e := range list.WithParts(uint64(run.First), run.Block) {
			c := CommandOf(e)
			c.Index = indexes[e.Index]
			c.Part = c.Part || large.IsReference(e.Payload)
			commands = append(commands, c)
		}
	}
	return commands
}

// indexes returns the indexes of a run's commands, by their numbers, as far as the stores show them.
func (r *replay) indexes(run protocol.Run, appended []placed, askCheckpoints bool) map[uint64]*uint64 {
	indexes := map[uint64]*uint64{}
	// find returns the entries that a list has recorded for the commands, with their numbers as the index.
	find := func(s *list.State) (found []placed) {
		for e := range list.WithParts(uint64(run.First), run.Block) {
			if entry, ok := s.Result(run.Session, protocol.Seq(e.Index)); ok {
				found = append(found, placed{entry: entry, index: e.Index, payload: e.Payload})
			}
		}
		return found
	}
	for _, c := range find(r.list) {
		at, ok := slices.BinarySearchFunc(appended, c.entry, func(p placed, entry uint64) int { return cmp.Compare(p.entry, entry) })
		if ok && bytes.Equal(appended[at].payload, c.payload) {
			indexes[c.index] = &appended[at].index
		}
	}
	// A checkpoint has the entries of each session's last commands. Without fragments, these are their indexes.
	for _, f := range r.folders {
		if s := f.State().List; askCheckpoints && len(indexes) == 0 && s != nil && s.Values() == s.Length() && r.inList(find(s)) {
			for _, c := range find(s) {
				indexes[c.index] = &c.entry
			}
		}
	}
	return indexes
}
