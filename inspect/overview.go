package inspect

import (
	"slices"

	"paxos/list"
	"paxos/protocol"
)

// Overview is what the stores of a cluster show together. If they do not agree, it has only the Difference and Stores.
type Overview struct {
	Difference
	Stores []Progress // in the order of Nodes

	// Length counts the values, as clients do, up to the first instance that these stores do not prove.
	Length   uint64
	First    uint64    // the values below it are trimmed
	Last     []Command // the last values that these stores keep; Text is escaped and shortened
	InFlight []Flight  // in ascending order
	Caveats  []string  // why more may be decided or differ, other than damage; for people
}

// Progress is how far one store is.
type Progress struct {
	Dir     string  `json:"dir"`
	Name    string  `json:"name"` // role and id
	Process Process `json:"process"`
	Length  *uint64 `json:"length"` // of its list, as clients count it; nil: it keeps none, or that cannot be read
	Lacks   *uint64 `json:"lacks"`  // the values that the longest list in a store has more; nil: unknown
}

// Flight is a range of instances with one verdict that have votes, and that no store has applied.
type Flight struct {
	Instances
	Verdict Verdict `json:"verdict"` // decided, open or unknown
	Values  Values  `json:"values"`  // the decided values, or those of the highest ballot
}

// Summarize returns an overview of some stores. It compares them as Diff does, and searches
// the logs for votes only from their checkpoints on.
func Summarize(folders []*Folder) (Overview, error) {
	return summarize(folders, func() (Overview, error) { return overview(folders) })
}

func overview(folders []*Folder) (o Overview, err error) {
	// The votes come first, because a running node drops its log while the lists are compared.
	r, replayErr := newReplay(folders, sinceCheckpoint, func(*Folder) bool { return true })
	if replayErr == nil {
		o.readList(r)
		o.readFlights(r)
	}
	o.Stores = progressOf(folders)
	if o.Difference, err = diff(folders); err != nil || o.Result == DoNotAgree {
		return Overview{Difference: o.Difference, Stores: o.Stores}, err
	}
	if replayErr != nil {
		return o, replayErr
	}
	o.Caveats = r.caveats()
	for _, f := range folders {
		for _, text := range f.uncompared() {
			o.Caveats = append(o.Caveats, f.dir+": "+text)
		}
		if f.first.unreachable != "" {
			o.Caveats = append(o.Caveats, f.dir+": "+f.How())
		}
		for _, x := range f.marks() {
			o.Caveats = append(o.Caveats, x.String())
		}
	}
	return o, r.err()
}

func progressOf(folders []*Folder) []Progress {
	all := make([]Progress, len(folders))
	var longest uint64
	for n, f := range folders {
		all[n] = Progress{Dir: f.dir, Name: f.name(), Process: f.Process()}
		switch s := f.State(); {
		case s.keepsList():
			all[n].Length = new(s.Known.Values())
			longest = max(longest, s.Known.Values())
		case s.HasSaved && s.Saved.HeadBytes == 0 && s.Decided() == 0: // a program may write no head before its first checkpoint
			all[n].Length = new(uint64(0))
		}
	}
	for n, p := range all {
		if p.Length != nil && !folders[n].State().logDamaged {
			all[n].Lacks = new(longest - *p.Length)
		}
	}
	return all
}

// readList applies the proven instances after the most advanced checkpoint.
func (o *Overview) readList(r *replay) {
	for _, f := range r.folders {
		o.keepLast(f.lastValues())
	}
	for !r.unsupported {
		o.Length = r.list.Values()
		o.First = r.list.Front().First
		o.keepLast(r.latest)
		if r.proven(r.list.Applied()+1) == nil {
			break
		}
		r.step()
	}
	o.Last = slices.DeleteFunc(o.Last, func(c Command) bool { return *c.Index < o.First })
}

// keepLast adds those of some ascending values that follow o.Last, and drops the oldest.
func (o *Overview) keepLast(values []placed) {
	for _, v := range lastShown(values) {
		if len(o.Last) == 0 || v.index > *o.Last[len(o.Last)-1].Index {
			text := shorten(v.asEntry(), lineWidth)
			o.Last = lastShown(append(o.Last, Command{Index: &v.index, Text: text}))
		}
	}
}

func lastShown[T any](values []T) []T { return values[max(0, len(values)-shownValues):] }

// lastValues returns the last values of State.Known, as far as they can be read.
func (f *Folder) lastValues() (values []placed) {
	known := f.State().Known
	if known == nil {
		return nil
	}
	keep := func(e list.Entry) error {
		if !e.Fragment() {
			values = lastShown(append(values, placed{payload: slices.Clone(e.Payload), part: e.Part}))
		}
		return nil
	}
	from := known.Length() - min(known.Length(), protocol.ChunkEntries)
	if f.EntriesWithParts(from, keep) != nil { // damage is reported, so the store has changed
		_ = f.entriesInMemory(from, keep)
	}
	// Fragments take no index, so the indexes are counted back from the end. Damage
	// cannot shift them: only the first of these entries are in a stored chunk.
	for n := range values {
		values[n].index = known.Values() - uint64(len(values)-n)
	}
	return values
}

// readFlights judges the instances that no store has applied.
func (o *Overview) readFlights(r *replay) {
	var applied protocol.Instance
	for _, f := range r.folders {
		applied = max(applied, f.State().Decided())
	}
	var last *Flight
	for i := range r.votes.after(applied) {
		next := Flight{Instances: Instances{First: i}, Verdict: VerdictDecided}
		b := r.majority(i)
		if votes := r.votes.of(i); b == nil {
			b = votes[len(votes)-1]
			next.Verdict = r.unproven(i)
		}
		if last == nil || last.Last+1 != i || last.Verdict != next.Verdict {
			o.InFlight = append(o.InFlight, next)
			last = &o.InFlight[len(o.InFlight)-1]
		}
		last.Last = i
		last.Values.add(b.value)
	}
}
