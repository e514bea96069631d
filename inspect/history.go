package inspect

import (
	"bytes"
	"maps"
	"slices"

	"paxos/internal/folder/format"
	"paxos/protocol"
)

// History is what the logs of some stores show of the leaders of their cluster. Stores record no times.
type History struct {
	Logs    []LogReach `json:"logs"`
	Ballots []Attempt  `json:"ballots"` // in ascending order
	Notes   []string   `json:"notes,omitempty"`
	Damaged []Finding  `json:"damaged,omitempty"`
}

// LogReach is how far a log reaches back.
type LogReach struct {
	Dir     string     `json:"dir"`
	Name    string     `json:"name"`          // role and id
	Segment uint64     `json:"first_segment"` // 1: no part of the log has been dropped; 0: it is missing
	Votes   *Instances `json:"votes"`         // the lowest and the highest with a vote; nil: none
}

// Instances is a range of instances.
type Instances struct {
	First protocol.Instance `json:"first"`
	Last  protocol.Instance `json:"last"`
}

// Attempt is a ballot for which a store has a promise or a vote.
type Attempt struct {
	Ballot Ballot `json:"ballot"`
	// Led reports whether these stores have a vote in the ballot. If not, others may have one.
	Led bool `json:"led"`
	// Salvage reports that a voter has promised the ballot to itself after damage in its log (rule 14). No proposer has used it.
	Salvage  bool              `json:"salvage"`
	Promised []protocol.NodeID `json:"promised"` // a vote is a promise too (rule 2)
	Unknown  []protocol.NodeID `json:"unknown"`  // the other voters: a promise may be compacted, or in another store

	Instances *Instances `json:"instances"` // the lowest and the highest with a vote; nil: none
	Count     uint64     `json:"count"`     // of the instances with a vote
	Kept      uint64     `json:"kept"`      // of those in which it has proposed the value of the ballot before it again
	Replaced  []Replaced `json:"replaced"`
}

// Replaced is a range of votes in an earlier ballot, for whose instances an Attempt has proposed other values.
type Replaced struct {
	Instances
	Ballot Ballot            `json:"ballot"`
	Voters []protocol.NodeID `json:"voters"`
	Values Values            `json:"values"`
}

// ReadHistory returns the ballots in the logs of some stores of one cluster.
func ReadHistory(folders []*Folder) (History, error) {
	return summarize(folders, func() (History, error) { return readHistory(folders) })
}

func readHistory(folders []*Folder) (History, error) {
	r, err := newReplay(folders, wholeLog, func(*Folder) bool { return true })
	if err != nil {
		return History{}, err
	}
	h := r.history()
	return h, r.err()
}

func (r *replay) history() History {
	attempts := map[protocol.Ballot]*Attempt{}
	for b := range r.votes.promises {
		attempts[b] = &Attempt{Ballot: Ballot{b}, Led: r.votes.led[b], Unknown: []protocol.NodeID{}, Replaced: []Replaced{}}
	}
	for i := range r.votes.after(0) {
		votes := r.votes.of(i)
		for n, b := range votes {
			if a := attempts[b.ballot]; a != nil { // else a process has voted in it since the first pass
				a.addVotes(i, b, votes[:n])
			}
		}
	}
	h := History{Ballots: []Attempt{}, Notes: slices.Concat(r.copies, r.caveats())}
	for _, b := range slices.SortedFunc(maps.Keys(attempts), compareBallots) {
		r.addPromises(attempts[b])
		h.Ballots = append(h.Ballots, *attempts[b])
	}
	for _, f := range r.folders {
		h.Logs = append(h.Logs, r.reach(f))
		h.Damaged = append(h.Damaged, f.damage...)
	}
	return h
}

func compareBallots(a, b protocol.Ballot) int {
	switch {
	case a.Less(b):
		return -1
	case b.Less(a):
		return 1
	}
	return 0
}

func (r *replay) reach(f *Folder) LogReach {
	reach := LogReach{Dir: f.dir, Name: f.name()}
	if segments := f.first.segments; len(segments) > 0 {
		reach.Segment = segments[0]
	}
	if votes := r.votes.span(f); votes.First > 0 {
		reach.Votes = new(Instances(votes))
	}
	return reach
}

// addPromises completes an Attempt that has its votes.
func (r *replay) addPromises(a *Attempt) {
	b := a.Ballot.Ballot
	a.Promised = idsOf(r.votes.promises[b])
	// A program may give its proposer that incarnation too.
	a.Salvage = b.Incarnation == format.SalvageIncarnation && !a.Led && slices.Equal(a.Promised, []protocol.NodeID{b.Proposer})
	if a.Salvage {
		return
	}
	acceptors := slices.DeleteFunc(slices.Clone(r.folders), func(f *Folder) bool { return !f.first.identity.Role.Votes() })
	voters := append(idsOf(acceptors), r.latestVoters()...)
	slices.Sort(voters)
	for _, id := range slices.Compact(voters) {
		if !slices.Contains(a.Promised, id) {
			a.Unknown = append(a.Unknown, id)
		}
	}
}

// addVotes adds the votes for the next instance. earlier has those of the lower ballots, in ascending order.
func (a *Attempt) addVotes(i protocol.Instance, votes *ballot, earlier []*ballot) {
	if a.Instances == nil {
		a.Instances = &Instances{First: i}
	}
	a.Led = true // a process may have voted since the first pass
	a.Instances.Last = i
	a.Count++
	if len(earlier) == 0 {
		return
	}
	before := earlier[len(earlier)-1].value
	if bytes.Equal(before, votes.value) {
		a.Kept++
		return
	}
	for _, old := range slices.Backward(earlier) {
		if !bytes.Equal(old.value, before) { // a ballot in between has replaced it
			return
		}
		a.replace(i, old)
	}
}

// replace adds a vote to Replaced. It extends a range of the same ballot and voters, if there is one.
func (a *Attempt) replace(i protocol.Instance, old *ballot) {
	voters := idsOf(old.by)
	at := slices.IndexFunc(a.Replaced, func(x Replaced) bool {
		return x.Last+1 == i && x.Ballot.Ballot == old.ballot && slices.Equal(x.Voters, voters)
	})
	if at < 0 {
		at = len(a.Replaced)
		a.Replaced = append(a.Replaced, Replaced{Instances: Instances{First: i}, Ballot: Ballot{old.ballot}, Voters: voters})
	}
	a.Replaced[at].Last = i
	a.Replaced[at].Values.add(old.value)
}
