package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"sort"
	"unicode/utf8"

	"paxos/internal/large"
	"paxos/list"
	"paxos/protocol"
	"paxos/wal"
)

// replay applies the votes in the logs of some stores to a list, as a learner would. That shows
// the voters of an instance and the indexes of its commands, which no store records.
type replay struct {
	folders []*Folder
	counts  map[*Folder]bool // see Difference.acceptors
	copies  []string

	list    *list.State // without entries
	guessed bool        // it has applied a value that no majority in these stores proves
	latest  []placed    // the values that the last instance has appended

	votes   map[protocol.Instance][]*ballot // by ascending ballot
	bytes   int                             // of votes
	applied protocol.Instance               // by the most advanced checkpoint
	highest protocol.Instance               // that a store has applied or voted for
	changes []protocol.Instance             // that have a vote for a change of the members
}

// ballot has the votes for an instance in one ballot.
type ballot struct {
	ballot protocol.Ballot
	value  protocol.Value
	by     []*Folder
}

// placed is a value of the list.
type placed struct {
	entry, index uint64
	payload      []byte
}

// replayBytes limits the votes in memory (rule 8). A replay ends where they are missing.
const replayBytes, ballotOverhead = 256 << 20, 200

// newReplay begins at the most advanced checkpoint that is early enough, or else at an empty list.
func newReplay(folders []*Folder, earlyEnough func(*Folder) bool) (*replay, error) {
	var d Difference
	if d.foreign(folders); len(d.Foreign) > 0 {
		return nil, errors.New(d.Foreign[0] + "; name the stores of one cluster")
	}
	r := &replay{folders: folders, counts: d.acceptors(folders), votes: map[protocol.Instance][]*ballot{}}
	r.copies = d.Copies
	options := list.Options{SessionsOnly: true, OnAppend: r.onAppend}
	var start *State
	for _, f := range folders {
		s := f.State()
		r.applied = max(r.applied, s.Saved.Applied)
		if s.List == nil {
			continue
		}
		if first := s.List.Members().First; len(first) > 0 {
			options.Members = list.FirstMembers(first)
		}
		if earlyEnough(f) && (start == nil || s.Saved.Applied > start.Saved.Applied) {
			start = s
		}
	}
	r.list, r.highest = list.New(options), r.applied
	if start == nil {
		return r, nil
	}
	return r, r.list.Restore(start.Restored.Head)
}

// readVotes reads the votes after the beginning of the replay, up to an instance; 0: all of them.
func (r *replay) readVotes(last protocol.Instance) error {
	for _, f := range r.folders {
		add := func(v protocol.Vote) {
			r.highest = max(r.highest, v.Instance)
			if v.Instance > r.list.Applied() && (last == 0 || v.Instance <= last) {
				r.addVote(f, v, v.Instance == last)
			}
		}
		for _, v := range f.State().Restored.Votes { // those of the database, too
			add(v)
		}
		if err := f.votesInLog(func(_ wal.Position, v protocol.Vote) error { add(v); return nil }); err != nil {
			return err
		}
	}
	return nil
}

func (r *replay) addVote(f *Folder, v protocol.Vote, needed bool) {
	all := r.votes[v.Instance]
	// Two values in one ballot break rule 3, but must not count as one.
	at := slices.IndexFunc(all, func(b *ballot) bool { return b.ballot == v.Ballot && bytes.Equal(b.value, v.Value) })
	if at < 0 {
		if DescribeValue(v.Value).Changes > 0 {
			r.changes = append(r.changes, v.Instance)
		}
		if r.bytes += len(v.Value) + ballotOverhead; r.bytes > replayBytes && !needed {
			return
		}
		at = sort.Search(len(all), func(n int) bool { return v.Ballot.Less(all[n].ballot) })
		all = slices.Insert(all, at, &ballot{ballot: v.Ballot, value: bytes.Clone(v.Value)})
		r.votes[v.Instance] = all
	}
	if b := all[at]; !slices.Contains(b.by, f) {
		b.by = append(b.by, f)
	}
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
	r.guessed = r.guessed || r.majority(i) == nil
	r.latest = nil
	r.list.Apply(i, b.value, new(protocol.Effects))
	return true
}

// likeliest returns the votes for the value of an instance that is known to be decided, or nil.
func (r *replay) likeliest(i protocol.Instance) *ballot {
	b := r.majority(i)
	if votes := r.votes[i]; b == nil && i <= r.applied && len(votes) > 0 {
		return votes[len(votes)-1] // it is decided, and nearly always in the highest ballot
	}
	return b
}

// onAppend is list.Options.OnAppend.
func (r *replay) onAppend(first uint64, _ int, block []byte) {
	var values []placed
	for e := range list.WithParts(first, block) {
		if !e.Fragment() {
			values = append(values, placed{entry: e.Index, payload: e.Payload})
		}
	}
	r.latest = append(r.latest, values...)
}

// applyLast applies an instance if it is the next one, and returns the values that it appends.
func (r *replay) applyLast(i protocol.Instance) []placed {
	first := r.list.Values()
	if r.list.Applied() != i-1 || !r.step() {
		return nil
	}
	for n := range r.latest {
		r.latest[n].index = first + uint64(n)
	}
	if r.guessed && !r.inList(r.latest) {
		return nil
	}
	return r.latest
}

// inList reports whether the list of a checkpoint has some values, which are in the order of their entries.
func (r *replay) inList(values []placed) bool {
	return len(values) > 0 && slices.ContainsFunc(r.folders, func(f *Folder) bool {
		rest := values
		_ = f.EntriesWithParts(rest[0].entry, func(e list.Entry) error { // the only error is the one below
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

// voters returns the members that vote on an instance, or nil if the stores do not show them.
func (r *replay) voters(i protocol.Instance) []protocol.NodeID {
	lists := []*list.State{r.list}
	for _, f := range r.folders {
		lists = append(lists, f.State().List)
	}
	for _, s := range lists {
		if s == nil {
			continue
		}
		// A list lacks the changes that are decided after it. They govern from Alpha instances later on (rule 13).
		// The stores cannot show those that a checkpoint has compacted.
		unapplied := func(at protocol.Instance) bool { return at > s.Applied() && at+protocol.Alpha <= i }
		if slices.ContainsFunc(r.changes, unapplied) || s.Applied() < r.applied && unapplied(s.Applied()+1) {
			continue
		}
		switch m := s.Members(); {
		case len(m.Voters) > 0 && i >= m.From:
			return protocol.IDs(m.Voters)
		case m.Changing() && i >= m.OldFrom:
			return protocol.IDs(m.Old)
		}
	}
	return nil
}

// counted returns the distinct voters among the votes of a ballot (rule 4).
func (r *replay) counted(b *ballot, voters []protocol.NodeID) []protocol.NodeID {
	return slices.DeleteFunc(slices.Clone(voters), func(id protocol.NodeID) bool {
		return !slices.ContainsFunc(b.by, func(f *Folder) bool { return r.counts[f] && f.identity.ID == id })
	})
}

func (r *replay) hasVoter(id protocol.NodeID) bool {
	return len(r.counted(&ballot{by: r.folders}, []protocol.NodeID{id})) > 0
}

// majority returns the first ballot in which a majority has voted for an instance, or nil.
func (r *replay) majority(i protocol.Instance) *ballot {
	voters := r.voters(i)
	for _, b := range r.votes[i] {
		if len(r.counted(b, voters)) > len(voters)/2 {
			return b
		}
	}
	return nil
}

// commands returns the commands in a value. appended has what the replay of its instance has appended.
func (r *replay) commands(v protocol.Value, appended []placed, askCheckpoints bool) []Command {
	commands := []Command{}
	for len(v) > 0 {
		item, rest, err := v.Next()
		if err != nil {
			break // Items reports it
		}
		indexes := r.indexes(item.Run, appended, askCheckpoints)
		for e := range list.WithParts(uint64(item.Run.First), item.Run.Block) {
			c := Command{Index: indexes[e.Index], Part: e.Part || large.IsReference(e.Payload)}
			if utf8.Valid(e.Payload) {
				c.Text = string(e.Payload)
			} else {
				c.Bytes = e.Payload
			}
			commands = append(commands, c)
		}
		v = rest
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
