package recovery

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"paxos/internal/core/large"
	"paxos/list"
	"paxos/protocol"
)

// Adopted is the result of applying the votes above a list.
//
// A vote is known to one acceptor. Its value may have been decided by a majority that is now lost,
// and acknowledged to a client, or it may never have been decided. A leader would ask a majority
// and propose, for each instance, the vote with the highest ballot (rule 5): if a value was
// decided, it is that one. A minority can only do the same with the votes that it has, and may be
// wrong: a lost acceptor may have voted for another value in a higher ballot.
type Adopted struct {
	Votes  int               // applied, one per instance
	Last   protocol.Instance // last applied instance
	Hole   protocol.Instance // first instance that was not applied; 0: no votes remain
	Behind int               // votes after the hole, which are left out
	Added  uint64            // entries added
}

// voteSet has the vote with the highest ballot for each instance above a list.
type voteSet map[protocol.Instance]protocol.Vote

// add keeps v if it has the highest ballot for its instance.
func (a voteSet) add(v protocol.Vote) {
	if old, found := a[v.Instance]; !found || old.Ballot.Less(v.Ballot) {
		a[v.Instance] = v
	}
}

// applyTo applies votes to a list, instance by instance, up to the first instance without a
// vote, or with a large value whose data the list lacks. If really is false, it applies none.
func (a voteSet) applyTo(s *list.State, from *Stopped, really bool) Adopted {
	var out Adopted
	before := s.Length()
	older := large.NewCache(from.checkedOrCopiedChunk)
	for really {
		v, found := a[s.Applied()+1]
		if !found || from.images.Newest.Index == 0 && !isWitness(from) && lacksData(s.View(), older, v.Value) {
			break
		}
		s.Apply(v.Instance, v.Value, &protocol.Effects{})
		out.Votes++
	}
	for i := range a {
		if i > s.Applied() {
			out.Behind++
		}
	}
	if out.Last = s.Applied(); out.Behind > 0 {
		out.Hole = out.Last + 1
	}
	out.Added = s.Length() - before
	return out
}

// lacksData reports whether v refers to fragments that the list does not have. They were
// decided before v was proposed, so an earlier vote that was applied is not the decided one.
func lacksData(view list.View, older list.ChunkSource, v protocol.Value) bool {
	for item, rest, err := v.Next(); err == nil; item, rest, err = rest.Next() {
		for _, payload := range list.Entries(0, item.Run.Block) {
			if !isReference(payload) {
				continue
			}
			if _, err := large.Value(view, older, list.Entry{Index: view.Length(), Payload: payload}); errors.Is(err, large.ErrLost) {
				return true
			}
		}
	}
	return false
}

// isReference reports whether a payload is a well-formed reference to a large value. Its first bytes do not
// prove that: a store without an image may belong to a program, whose commands may have any content.
func isReference(payload []byte) bool {
	return large.IsReference(payload) && len(large.FragmentsOf(list.Entry{Index: math.MaxUint64, Payload: payload})) > 0
}

// voterSet is the set of voters above a list.
type voterSet struct {
	members list.Members
	applied protocol.Instance
}

// voterSets returns the voters according to the list that has applied most, and according to the
// votes above it: if these were decided, the members may have changed. It does not use the store
// that was selected for its image, which may have an older list with former members.
func (s *Survivors) voterSets() (all [2]voterSet, err error) {
	for i := range all {
		state, _, err := list.RestoreAny(s.stores[s.latest].Head())
		if err != nil {
			return all, err
		}
		s.votes.applyTo(state, s.stores[s.latest], i == 1)
		all[i] = voterSet{state.Members(), state.Applied()}
	}
	return all, nil
}

// needsOldMajority reports whether the old configuration still governs an
// instance above the list (rule 13).
func (e voterSet) needsOldMajority() bool {
	return e.members.Changing() && e.applied+1 < e.members.From
}

// String returns the voters as text.
func (e voterSet) String() string {
	text := formatMembers(e.members.Voters)
	if e.needsOldMajority() {
		text += fmt.Sprintf("; before instance %s also %s", e.members.From, formatMembers(e.members.Old))
	}
	return text
}

func formatMembers(members []protocol.Member) string {
	var all []string
	for _, m := range members {
		all = append(all, fmt.Sprintf("%s at %s", m.ID, m.Address))
	}
	return strings.Join(all, ", ")
}

// hasMajority reports whether a majority of voters is alive.
func hasMajority(voters []protocol.Member, alive map[protocol.NodeID]bool) bool {
	n := 0
	for _, v := range voters {
		if alive[v.ID] {
			n++
		}
	}
	return n > len(voters)/2
}

// StillThere returns the members of the old cluster that still exist: survivors that can be started
// as they are, and members at whose address a process listens. If they are a majority of the
// voters, according to the list or to the votes above it, the cluster is not lost.
func (s *Survivors) StillThere(listens func(address string) bool) (there []string, majority bool, err error) {
	all, err := s.voterSets()
	if err != nil {
		return nil, false, err
	}
	alive := map[protocol.NodeID]bool{}
	for _, e := range all {
		for _, m := range e.members.All() {
			if what := s.signOfLife(m, listens); what != "" && !alive[m.ID] {
				there, alive[m.ID] = append(there, what), true
			}
		}
	}
	for _, e := range all { // while two configurations govern, a majority of both is needed
		majority = majority || hasMajority(e.members.Voters, alive) && (!e.needsOldMajority() || hasMajority(e.members.Old, alive))
	}
	return there, majority, nil
}

// signOfLife describes how a member shows that it still exists. It returns "" if it does not.
func (s *Survivors) signOfLife(m protocol.Member, listens func(address string) bool) string {
	whole, here := s.whole[m.ID]
	switch {
	case here && whole:
		return fmt.Sprintf("server %s (its store is usable)", m.ID)
	case !here && listens(m.Address):
		return fmt.Sprintf("server %s (a process listens at %s)", m.ID, m.Address)
	}
	return ""
}
