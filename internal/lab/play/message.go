package play

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"paxos/internal/lab/sim"
	"paxos/protocol"
)

// message returns a message for people, which is in flight unless it is lost.
func (s *story) message(e sim.StageEvent) Message {
	now := s.clock()
	r := s.describe(e.Message)
	r.ID, r.From, r.To, r.At, r.Arrives = e.ID, e.Server, e.To, now.Microseconds(), (now + e.Arrives - e.At).Microseconds()
	switch m := e.Message.(type) {
	case *protocol.Submit, *protocol.Accept, *protocol.Decided:
		r.Value = r.Text
	case *protocol.Promise:
		if votes := s.reported(m); len(votes) > 0 {
			r.Value = votes[0].Value
		}
	case *protocol.Accepted: // it names only the instance and the ballot of the vote
		if v := s.actor(e.Server).votes[lastOf(m)]; v.Ballot == r.Ballot {
			r.Value = v.Value
		}
	}
	if e.Kind == sim.EventLost {
		r.Lost, r.Arrives = true, r.At+lostAfter.Microseconds()
	} else {
		s.flying[e.ID] = fmt.Sprintf("%s from %s to %s", r.Type, name(e.Server), name(e.To))
	}
	return r
}

// describe returns the content of a message.
func (s *story) describe(m protocol.Message) Message {
	r := Message{Type: reflect.TypeOf(m).Elem().Name()}
	field := func(name string, value any) {
		r.Fields += name + ": " + strings.ReplaceAll(fmt.Sprint(value), "\n", " ") + "\n"
	}
	switch m := m.(type) {
	case *protocol.Submit:
		r.Text = s.text(protocol.Value{}.AppendRun(m.Run))
		field("Value", r.Text)
	case *protocol.PreVote:
		field("Asks", "would you follow me?")
	case *protocol.PreVoteResponse:
		r.Text = map[bool]string{true: "yes", false: "no"}[m.Granted]
		field("Would follow", r.Text)
		field("Has promised", s.ballot(m.Promised))
	case *protocol.Prepare:
		r.Ballot = s.ballot(m.Ballot)
		field("Ballot", r.Ballot)
		field("Instances", fmt.Sprintf("all from %d on", max(s.number(m.From), 1)))
	case *protocol.Promise:
		r.Ballot = s.ballot(m.Ballot)
		field("Ballot", r.Ballot)
		var brief []string
		for _, v := range s.reported(m) {
			brief = append(brief, fmt.Sprintf("%s in %s", v.Value, v.Ballot))
			field(fmt.Sprint("Vote at instance ", v.Instance), fmt.Sprintf("%s, in ballot %s", v.Value, v.Ballot))
		}
		if r.Text, r.Reports = cmp.Or(strings.Join(brief, "; "), "no vote"), len(brief) > 0; !r.Reports {
			field("Votes", "none")
		}
	case *protocol.Nack:
		r.Ballot = s.ballot(m.Promised)
		field("Refused ballot", s.ballot(m.Ballot))
		field("Has promised", r.Ballot)
	case *protocol.Accept:
		r.Ballot, r.Instance, r.Text = s.ballot(m.Ballot), s.number(m.Instance), s.text(m.Value)
		field("Ballot", r.Ballot)
		field("Instance", r.Instance)
		field("Value", r.Text)
	case *protocol.Accepted:
		r.Ballot, r.Instance = s.ballot(m.Ballot), s.number(lastOf(m))
		field("Ballot", r.Ballot)
		field("Instance", r.Instance)
	case *protocol.Decided:
		for _, d := range m.Decisions {
			if r.Instance, r.Text = s.number(d.Instance), s.text(d.Value); r.Instance > 0 && strings.Count(r.Fields, "\n") < shown {
				field(fmt.Sprint("Instance ", r.Instance), r.Text)
			}
		}
	case *protocol.Piece:
		r.Type, r.Instance = "Checkpoint", s.number(protocol.Instance(m.Number))
		field("Up to instance", r.Instance)
	}
	return r
}

// reported returns the votes in a promise, without those of the preparation.
func (s *story) reported(m *protocol.Promise) (votes []Vote) {
	for _, v := range m.Votes {
		if s.number(v.Instance) > 0 && len(votes) < shown {
			votes = append(votes, s.vote(v))
		}
	}
	return votes
}

// report returns the sentence about the votes in the promise among the events of the frame, if there is one.
func (s *story) report() string {
	for _, e := range s.events {
		m, ok := e.Message.(*protocol.Promise)
		if !ok {
			continue
		}
		switch votes := s.reported(m); {
		case s.broken == sim.BreakIgnoreVotes && len(s.actor(e.Server).votes) > 0:
			return " It has voted before, but the new leader will not hear of that."
		case len(votes) == 0:
			return " It reports no vote."
		case len(votes) > 1:
			return fmt.Sprintf(" It reports votes at the instances %d to %d.", votes[0].Instance, votes[len(votes)-1].Instance)
		default:
			return fmt.Sprintf(" It reports: I voted for “%s” in ballot %s.", votes[0].Value, votes[0].Ballot)
		}
	}
	return ""
}
