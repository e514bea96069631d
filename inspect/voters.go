package inspect

import (
	"errors"
	"fmt"
	"slices"

	"paxos/list"
	"paxos/protocol"
)

// ErrVoters is returned if Options.Voters do not fit the stores.
var ErrVoters = errors.New("wrong voters")

// noVoters is the reason for people why no majority can be counted.
const noVoters = "these stores name no voters, so it is unknown which votes are decisions; name all voters, as in --voters 1,2,3"

// givenVoters returns the Options.Voters of the first folder that has any.
func givenVoters(folders []*Folder) []protocol.NodeID {
	for _, f := range folders {
		if len(f.voters) > 0 {
			return f.voters
		}
	}
	return nil
}

// namesVoters reports whether the list of the store knows its members.
func (f *Folder) namesVoters() bool {
	s := f.State()
	return s.List != nil && len(s.List.Members().Voters) > 0
}

// checkVoters returns an error if the stores contradict Options.Voters. Too few voters would make a minority look like a majority.
func checkVoters(folders []*Folder) error {
	given := givenVoters(folders)
	if given == nil {
		return nil
	}
	if _, err := protocol.NewQuorum(given...); err != nil {
		return fmt.Errorf("%w: %w", ErrVoters, err)
	}
	for _, f := range folders {
		switch id := f.first.identity; {
		case f.namesVoters():
			return fmt.Errorf("%w: %s names its voters itself; omit --voters", ErrVoters, f.dir)
		case id.Role.Votes() && !slices.Contains(given, id.ID):
			return fmt.Errorf("%w: %s is the store of %s %s; add %[4]s to --voters, or omit that folder", ErrVoters, f.dir, id.Role, id.ID)
		}
	}
	return nil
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
		if slices.ContainsFunc(r.votes.changes, unapplied) || s.Applied() < r.applied && unapplied(s.Applied()+1) {
			continue
		}
		switch m := s.Members(); {
		case len(m.Voters) > 0 && i >= m.From:
			return protocol.IDs(m.Voters)
		case m.Changing() && i >= m.OldFrom:
			return protocol.IDs(m.Old)
		}
	}
	return slices.Clone(givenVoters(r.folders)) // none if a store names them; see checkVoters
}

// latestVoters returns the voters of the instance after all that the replay and the checkpoints have applied.
func (r *replay) latestVoters() []protocol.NodeID {
	return r.voters(max(r.list.Applied(), r.applied) + 1)
}

// lacksVoters reports whether neither the stores nor the user name any voters.
func (r *replay) lacksVoters() bool {
	return givenVoters(r.folders) == nil && !slices.ContainsFunc(r.folders, (*Folder).namesVoters)
}

// counted returns the distinct voters among the votes of a ballot (rule 4).
func (r *replay) counted(b *ballot, voters []protocol.NodeID) []protocol.NodeID {
	return slices.DeleteFunc(slices.Clone(voters), func(id protocol.NodeID) bool {
		return !slices.ContainsFunc(b.by, func(f *Folder) bool { return r.counts[f] && f.first.identity.ID == id })
	})
}

func (r *replay) hasVoter(id protocol.NodeID) bool {
	return len(r.counted(&ballot{by: r.folders}, []protocol.NodeID{id})) > 0
}

// majority returns the first ballot in which a majority has voted for an instance, or nil.
func (r *replay) majority(i protocol.Instance) *ballot {
	voters := r.voters(i)
	for _, b := range r.votes.of(i) {
		if len(r.counted(b, voters)) > len(voters)/2 {
			return b
		}
	}
	return nil
}

// unproven returns the verdict for the votes of an instance if they prove no decision.
func (r *replay) unproven(i protocol.Instance) Verdict {
	if i <= r.applied || r.voters(i) == nil {
		return VerdictUnknown
	}
	return VerdictOpen
}

// idsOf returns the distinct ids of some stores, in ascending order.
func idsOf(folders []*Folder) []protocol.NodeID {
	ids := make([]protocol.NodeID, len(folders))
	for n, f := range folders {
		ids[n] = f.first.identity.ID
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
