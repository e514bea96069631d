package play

import (
	"slices"

	"paxos/internal/lab/sim"
	"paxos/protocol"
)

// focus is the instance that the stage shows, with the majorities that determine its value.
type focus struct {
	Instance int64    `json:"instance"`
	Quorums  []quorum `json:"quorums"`          // at most two, the older one first
	Choice   *choice  `json:"choice,omitempty"` // nil unless a new leader is about to get a value decided
}

// quorum is a majority of the servers.
type quorum struct {
	Kind    string            `json:"kind"`
	Servers []protocol.NodeID `json:"servers"`
	Ballot  string            `json:"ballot"`
	Value   string            `json:"value,omitempty"` // of the votes
}

// The kinds of quorums.
const (
	quorumVoted    = "voted"
	quorumPossible = "possible" // it may have voted, as far as the new leader knows
	quorumPromised = "promised"
)

// choice is what rule 5 leaves to a new leader at an instance.
type choice struct {
	Leader  protocol.NodeID `json:"leader"`
	Reports []report        `json:"reports"`
	Must    string          `json:"must"` // value of the highest vote that was reported; empty: there is none
}

// focus returns what the stage shows of the present state.
func (s *story) focus() focus {
	f := focus{Instance: s.quorums.instance, Quorums: []quorum{}}
	if s.replay { // its faults replace stores and members in ways that the tallies do not follow
		return f
	}
	for _, t := range s.quorums.chosen(f.Instance) {
		f.Quorums = append(f.Quorums, quorum{Kind: quorumVoted, Servers: t.servers, Ballot: t.Ballot, Value: t.Value})
	}
	if x := s.quorums.won; x != nil && s.isChoosing(x, f.Instance) {
		highest := x.highest(f.Instance)
		if possible := s.possibleVoters(x, highest); len(f.Quorums) == 0 && s.isMajority(possible, s.instance(f.Instance)) {
			f.Quorums = append(f.Quorums, quorum{Kind: quorumPossible, Servers: possible, Ballot: highest.Ballot, Value: highest.Value})
		}
		f.Quorums = append(f.Quorums, quorum{Kind: quorumPromised, Servers: x.promised, Ballot: s.ballot(x.ballot)})
		f.Choice = &choice{Leader: x.leader, Reports: append([]report{}, x.reports[f.Instance]...), Must: highest.Value}
	}
	f.Quorums = f.Quorums[max(len(f.Quorums)-2, 0):]
	return f
}

// isChoosing reports whether the promises of an election determine what its leader proposes at an instance, and the
// proposal has no majority yet.
func (s *story) isChoosing(x *election, instance int64) bool {
	reported := len(x.reports[instance]) > 0
	// A leader learns a trimmed instance from a checkpoint (rule 6).
	known := instance <= x.trim || instance <= int64(len(s.actor(x.leader).decided))
	done := slices.ContainsFunc(s.quorums.tallies[instance], func(t *tally) bool { return t.majority && !t.cast.Less(x.ballot) })
	leads := slices.ContainsFunc(s.stage.Servers(), func(v sim.StageServer) bool { return v.ID == x.leader && v.Leads })
	return leads && x.complete && (reported || instance == x.from) && !known && !done
}

// possibleVoters returns the servers that may have cast a vote, as far as a new leader knows: those that have
// reported it, and those whose promises it lacks.
func (s *story) possibleVoters(x *election, reported Vote) []protocol.NodeID {
	t := s.quorums.tally(reported)
	if t == nil {
		return nil
	}
	return slices.DeleteFunc(s.stage.Voters(s.instance(reported.Instance)), func(id protocol.NodeID) bool {
		return slices.Contains(x.promised, id) && !slices.Contains(t.servers, id)
	})
}
