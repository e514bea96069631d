package play

import (
	"fmt"
	"slices"

	"paxos/internal/lab/sim"
	"paxos/protocol"
)

// causes returns, for each rule that can be switched off, a note if an event does what the rule forbids. A power
// failure has no event, so forgetsVote has the cause for sim.BreakEarlyReply.
var causes = map[string]func(s *story, e sim.StageEvent) (note string){
	sim.BreakIgnoreVotes:   (*story).ignoresVote,
	sim.BreakEmptyPromise:  (*story).breaksPromise,
	sim.BreakReuseBallot:   (*story).reusesBallot,
	sim.BreakCountMessages: (*story).decidesAlone,
}

// annotate adds a note to the frame of an event, if a rule is switched off and the event leads towards a violation.
func (s *story) annotate(f *Frame, e sim.StageEvent) {
	if s.broken == "" {
		return
	}
	var note string
	if cause := causes[s.broken]; cause != nil && f.Kind != "apply" { // a server that learns a decision breaks no rule
		note = cause(s, e)
	}
	isCause := note != ""
	if !isCause {
		note = s.consequence(f, e)
	}
	// A server sends an Accept again until it has an effect.
	if key := (repeated{what: note}); note != "" && !s.narrated[key] {
		s.narrated[key] = true
		f.Note = capitalized(note)
		f.Cause = isCause
	}
}

// consequence returns the note for a step that the runs of all broken rules have in common.
func (s *story) consequence(f *Frame, e sim.StageEvent) string {
	if v := f.Violation; v != nil {
		return fmt.Sprintf("Instance %d has two values, so the servers have different lists. With rule %d, this cannot happen.", v.Instance, s.brokenRule())
	}
	if f.Kind == "decide" && s.number(e.Instance) == 1 && s.log[0] == s.text(e.Value) {
		return fmt.Sprintf("“%s” is decided at instance 1. No server may ever decide another value there.", s.log[0])
	}
	if m, ok := e.Message.(*protocol.Accept); ok {
		instance, value := s.number(m.Instance), s.text(m.Value)
		if 0 < instance && instance <= int64(len(s.log)) && s.log[instance-1] != value {
			return fmt.Sprintf("%s does not know that “%s” is decided at instance %d, and proposes “%s” there.", name(e.Server), s.log[instance-1], instance, value)
		}
	}
	return ""
}

func (s *story) brokenRule() int {
	return breaks[slices.IndexFunc(breaks, func(b Breakable) bool { return b.Name == s.broken })].Rule
}

// ignoresVote detects a proposal that differs from the highest vote of the servers that have promised.
func (s *story) ignoresVote(e sim.StageEvent) string {
	m, proposes := e.Message.(*protocol.Accept)
	x := s.quorums.elections[e.Server]
	if !proposes || x == nil {
		return ""
	}
	var highest *tally
	var voter protocol.NodeID
	for _, t := range s.quorums.tallies[s.number(m.Instance)] {
		i := slices.IndexFunc(t.servers, func(id protocol.NodeID) bool { return slices.Contains(x.promised, id) })
		if i >= 0 && t.cast.Less(m.Ballot) && (highest == nil || highest.cast.Less(t.cast)) {
			highest = t
			voter = t.servers[i]
		}
	}
	if highest == nil || highest.Value == s.text(m.Value) {
		return ""
	}
	outcome := fmt.Sprintf("But a majority has voted for “%s”.", highest.Value)
	if !s.quorums.isChosen(highest.Instance, highest.Value) {
		outcome = fmt.Sprintf("No majority has voted for “%s” so far, but that is luck: the leader cannot know it.", highest.Value)
	}
	return fmt.Sprintf("The leader ignores the vote of %s for “%s”, and proposes “%s”. %s", name(voter), highest.Value, s.text(m.Value), outcome)
}

// breaksPromise detects a vote in a ballot below one that the server has promised to a leader.
func (s *story) breaksPromise(e sim.StageEvent) string {
	r, votes := e.Record.(*protocol.Voted)
	promised := s.actor(e.Server).answered
	if !votes || !r.Vote.Ballot.Less(promised) {
		return ""
	}
	return fmt.Sprintf("%s has promised ballot %s, but votes for “%s” in the lower ballot %s. Its promise has left, so %s cannot know of this vote.",
		name(e.Server), s.ballot(promised), s.text(r.Vote.Value), s.ballot(r.Vote.Ballot), name(promised.Proposer))
}

// reusesBallot detects a Prepare with a ballot from before the server's restart.
func (s *story) reusesBallot(e sim.StageEvent) string {
	m, prepares := e.Message.(*protocol.Prepare)
	if !prepares || !s.isReused(e.Server, m.Ballot) {
		return ""
	}
	return fmt.Sprintf("%s has restarted, and uses ballot %s again. If it proposes another value in it, votes for two values look alike, and are counted together.",
		name(e.Server), s.ballot(m.Ballot))
}

// isReused reports whether a server has used a ballot before its restart.
func (s *story) isReused(id protocol.NodeID, b protocol.Ballot) bool {
	return s.broken == sim.BreakReuseBallot && b.Incarnation != s.stage.Incarnation(id)
}

// decidesAlone detects a decision for which no majority has voted.
func (s *story) decidesAlone(e sim.StageEvent) string {
	if e.Kind != sim.EventApplied {
		return ""
	}
	value := s.text(e.Value)
	if s.quorums.isChosen(s.number(e.Instance), value) {
		return ""
	}
	return fmt.Sprintf("%s counts one vote twice, and decides “%s”. No majority has voted for it, so the next leader can miss it.", name(e.Server), value)
}

// forgetsVote returns a note if a power failure is about to remove a vote that a server has reported as durable.
func (s *story) forgetsVote(id protocol.NodeID) string {
	if !s.hasCache(id) {
		return ""
	}
	for _, v := range s.actor(id).last.Votes {
		if t := s.quorums.tally(v); t != nil && slices.Contains(t.servers, id) {
			return capitalized(fmt.Sprintf("%s forgets its vote for “%s”, although it has reported the vote as durable. Its next promise will report no vote.", name(id), v.Value))
		}
	}
	return ""
}
