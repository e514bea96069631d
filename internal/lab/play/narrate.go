package play

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"paxos/acceptor"
	"paxos/internal/lab/sim"
	"paxos/protocol"
)

// narrate returns the frames for the events of one step of the simulator. Events that belong together,
// such as a durable vote and the messages that report it, share a frame.
func (s *story) narrate(events []sim.StageEvent) (frames []Frame) {
	// A server leads before it proposes, although the simulator notices that after its turn. Records
	// wait for the disk from the first frame on.
	slices.SortStableFunc(events, func(a, b sim.StageEvent) int { return order(a) - order(b) })
	for len(events) > 0 {
		b, n := s.beatOf(events[0]), 1
		for n < len(events) && s.beatOf(events[n]) == b {
			n++
		}
		if f, ok := s.beat(b, events[:n]); ok {
			frames = append(frames, f)
		}
		events = events[n:]
	}
	return frames
}

func order(e sim.StageEvent) int {
	switch {
	case e.Kind == sim.EventQueued || e.Kind == sim.EventFault:
		return 0
	case e.Kind == sim.EventLeads || e.Kind == sim.EventFollows:
		return 1
	case e.Again && messageBeats[e.Message.Type()] != "":
		return 3 // together
	}
	return 2
}

// beat is what the events of a frame have in common. The zero beat is routine, which has no frame.
type beat struct {
	kind     string
	instance protocol.Instance
}

// messageBeats are the beats of the messages that have frames.
var messageBeats = map[protocol.MessageType]string{
	protocol.TypeSubmit: "forward", protocol.TypePreVote: "ask", protocol.TypePreVoteResponse: "agree",
	protocol.TypePrepare: "prepare", protocol.TypePromise: "promise", protocol.TypeNack: "refuse",
	protocol.TypeAccept: "propose", protocol.TypeAccepted: "report", protocol.TypeDecided: "teach",
	protocol.TypePiece: "snapshot",
}

func (s *story) beatOf(e sim.StageEvent) beat {
	switch e.Kind {
	case sim.EventSent, sim.EventLost:
		b := beat{kind: messageBeats[e.Message.Type()]}
		switch m := e.Message.(type) {
		case *protocol.Accept:
			if b.instance = m.Instance; len(m.Value) == 0 {
				return beat{kind: "fill"}
			}
		case *protocol.Accepted:
			last := lastOf(m)
			if s.number(last) < 1 || s.actor(e.Server).votes[last].Value == noOp {
				return beat{}
			}
		}
		if e.Again && b.kind != "" {
			return beat{kind: "late"}
		}
		return s.shown(b)
	case sim.EventForged:
		return s.shown(beat{string(e.Kind), lastOf(e.Message.(*protocol.Accepted))})
	case sim.EventQueued, sim.EventDurable:
		return s.shown(recordBeat(e))
	case sim.EventApplied, sim.EventDisagrees:
		if e.Kind == sim.EventApplied && len(e.Value) == 0 {
			return beat{} // the proposal of the no-ops has had a frame
		}
		if n := s.number(e.Instance); e.Kind == sim.EventApplied && 0 < n && n <= int64(len(s.log)) && s.log[n-1] == s.text(e.Value) {
			return beat{kind: "learn"}
		}
		return s.shown(beat{string(e.Kind), e.Instance})
	case sim.EventFault, sim.EventStarted, sim.EventStopped:
		if s.replay { // otherwise, the action has a frame
			return beat{kind: string(e.Kind)}
		}
	case sim.EventLeads, sim.EventFollows, sim.EventInstalled, sim.EventTrimmed, sim.EventTerminated, sim.EventAnswered:
		return beat{string(e.Kind), e.Instance}
	}
	return beat{}
}

// lastOf returns the last instance of a vote.
func lastOf(m *protocol.Accepted) protocol.Instance { return m.Spans[len(m.Spans)-1].Last }

// shown returns a beat unless its instance belongs to the preparation.
func (s *story) shown(b beat) beat {
	if b.instance > 0 && s.number(b.instance) < 1 {
		return beat{}
	}
	return b
}

// recordBeat returns the beat of a promise or vote. A leader's own vote has none until it is durable.
func recordBeat(e sim.StageEvent) beat {
	durable := e.Kind == sim.EventDurable
	switch r := e.Record.(type) {
	case *protocol.Promised:
		if durable && r.Ballot.Proposer == e.Server { // the promise to another server has a frame when it is sent
			return beat{kind: "promise"}
		}
	case *protocol.Voted:
		if !durable && r.Vote.Ballot.Proposer != e.Server && len(r.Vote.Value) > 0 {
			return beat{"vote", r.Vote.Instance}
		}
	}
	return beat{}
}

// beat returns the frame of events that belong together, if people should see it.
func (s *story) beat(b beat, events []sim.StageEvent) (Frame, bool) {
	var sent []Message
	fresh := false // something happened that was not narrated before
	for _, e := range events {
		s.take(e)
		switch {
		case e.Message == nil:
			fresh = true
		case (b.kind == "fill" || b.kind == "late") && slices.ContainsFunc(sent, func(m Message) bool { return m.From == e.Server && m.To == e.To }):
			// one message stands for many
		case b != beat{} && s.isNew(e):
			fresh = true
			sent = append(sent, s.message(e))
		}
	}
	s.events = events
	var kind, text string
	var rule int
	if tell := sentences[b.kind]; tell != nil && fresh {
		kind, rule, text = tell(s, events[0])
	}
	if text == "" {
		for _, m := range sent {
			delete(s.flying, m.ID) // no frame shows it
		}
		return Frame{}, false
	}
	text = capitalized(text)
	f := s.frame(events[0].Server, kind, rule, "%s", text)
	f.Sent = sent
	if e := events[0]; e.Kind == sim.EventDisagrees {
		other, value := s.opponent(e)
		f.Violation = &Violation{Text: text, Servers: []protocol.NodeID{other, e.Server}, Values: []string{value, s.text(e.Value)}, Instance: s.number(e.Instance)}
	}
	s.annotate(&f, events[0])
	return f, true
}

// repeated identifies messages that a server repeats until they have an effect.
type repeated struct {
	from, to protocol.NodeID
	what     string
}

// isNew reports whether a message has more information than earlier ones. Servers repeat messages until they
// have an effect.
func (s *story) isNew(e sim.StageEvent) bool {
	r := repeated{from: e.Server, to: e.To}
	switch m := e.Message.(type) {
	case *protocol.PreVote:
		r.what = fmt.Sprint("prevote ", m.Round)
	case *protocol.PreVoteResponse:
		r.what = fmt.Sprint("response ", m.Round, m.Granted)
	case *protocol.Submit:
		r.what = fmt.Sprint("submit ", m.Run.Session, m.Run.First, s.reigns)
	case *protocol.Piece:
		if m.Kind != protocol.BlobHead {
			return false
		}
		r.what = fmt.Sprint("piece ", m.Number, s.links)
	default:
		r.what = fmt.Sprint(s.describe(m), s.links)
	}
	known := s.narrated[r]
	s.narrated[r] = true
	return !known
}

// sentences returns the kind, the rule and the sentence of a frame, by its beat; no sentence, no frame.
var sentences = map[string]func(s *story, e sim.StageEvent) (kind string, rule int, text string){
	"forward": func(s *story, e sim.StageEvent) (string, int, string) {
		value := s.describe(e.Message).Text
		if !slices.ContainsFunc(s.stage.Servers(), func(v sim.StageServer) bool { return v.Leads }) {
			return "send", 0, fmt.Sprintf("%s offers “%s” to the last leader, but no server leads. The value waits.", name(e.Server), value)
		}
		if !slices.ContainsFunc(s.stage.Servers(), func(v sim.StageServer) bool { return v.Leads && v.ID == e.To }) || e.Kind == sim.EventLost {
			return "send", 0, fmt.Sprintf("%s offers “%s” to %s, which it takes for the leader.", name(e.Server), value, name(e.To))
		}
		return "send", 0, fmt.Sprintf("%s passes “%s” on to the leader, %s.", name(e.Server), value, name(e.To))
	},
	"late": func(s *story, e sim.StageEvent) (string, int, string) {
		return "send", 0, "The messages that the cut has held up are in flight again."
	},
	"ask": func(s *story, e sim.StageEvent) (string, int, string) {
		return "send", 0, fmt.Sprintf("%s hears no leader, and asks whether the others would follow it.", name(e.Server))
	},
	"agree": func(s *story, e sim.StageEvent) (string, int, string) {
		if e.Message.(*protocol.PreVoteResponse).Granted {
			return "send", 0, fmt.Sprintf("%s hears no leader either: it would follow %s.", name(e.Server), name(e.To))
		}
		return "send", 0, fmt.Sprintf("%s still hears a leader, and would not follow %s.", name(e.Server), name(e.To))
	},
	"prepare": func(s *story, e sim.StageEvent) (string, int, string) {
		b, used := e.Message.(*protocol.Prepare).Ballot, "was never used before"
		if s.isReused(e.Server, b) {
			used = "it has used before"
		}
		return "send", 3, fmt.Sprintf("%s asks all for promises for ballot %s, which %s.", name(e.Server), s.ballot(b), used)
	},
	"promise": func(s *story, e sim.StageEvent) (string, int, string) {
		if s.broken == sim.BreakEarlyReply {
			return "send", 1, fmt.Sprintf("%s promises to take part in no ballot below %s. The promise is only in the cache of its disk.", name(e.Server), s.promised(e))
		}
		if s.broken == sim.BreakEmptyPromise && e.Record == nil {
			return "promise", 2, fmt.Sprintf("%s promises ballot %s, but will still vote in lower ones.%s", name(e.Server), s.promised(e), s.report())
		}
		return "promise", 2, fmt.Sprintf("%s promises, on its disk, to vote in no ballot below %s.%s", name(e.Server), s.promised(e), s.report())
	},
	"refuse": func(s *story, e sim.StageEvent) (string, int, string) {
		m := e.Message.(*protocol.Nack)
		return "send", 2, fmt.Sprintf("%s refuses ballot %s, because it has promised ballot %s.", name(e.Server), s.ballot(m.Ballot), s.ballot(m.Promised))
	},
	"propose": func(s *story, e sim.StageEvent) (string, int, string) {
		m := e.Message.(*protocol.Accept)
		value, instance := s.text(m.Value), s.number(m.Instance)
		if s.adopts(e.Server, instance, value) {
			must := "must propose"
			if wants := slices.DeleteFunc(s.wants(e.Server), func(v string) bool { return v == value }); len(wants) > 0 {
				must = fmt.Sprintf("wants “%s”, but must propose", wants[0])
			}
			return "adopt", 5, fmt.Sprintf("%s %s “%s” at instance %d: it has the highest vote, and may be decided already.", name(e.Server), must, value, instance)
		}
		return "send", 3, fmt.Sprintf("%s asks all to vote for “%s” at instance %d.", name(e.Server), value, instance)
	},
	"vote": func(s *story, e sim.StageEvent) (string, int, string) {
		v := e.Record.(*protocol.Voted).Vote
		return "receive", 2, fmt.Sprintf("%s votes for “%s” at instance %d, in ballot %s.", name(e.Server), s.text(v.Value), s.number(v.Instance), s.ballot(v.Ballot))
	},
	"report": func(s *story, e sim.StageEvent) (string, int, string) {
		m := e.Message.(*protocol.Accepted)
		vote := fmt.Sprintf("its vote at instance %d, in ballot %s,", s.number(lastOf(m)), s.ballot(m.Ballot))
		if s.broken == sim.BreakEarlyReply {
			return "send", 1, fmt.Sprintf("%s has %s only in the cache of its disk, but tells the others.", name(e.Server), vote)
		}
		return "durable", 1, fmt.Sprintf("%s has %s on disk, and tells the others.", name(e.Server), vote)
	},
	"fill": func(s *story, e sim.StageEvent) (string, int, string) {
		if len(s.log) > 0 && s.log[len(s.log)-1] == noOp {
			return "", 0, "" // there are many
		}
		if len(s.log) > 0 && strings.HasPrefix(s.log[len(s.log)-1], membersText) {
			return "send", 13, fmt.Sprintf("%s proposes no-ops from instance %d on, because new members vote only on later instances.", name(e.Server), s.number(e.Message.(*protocol.Accept).Instance))
		}
		return "send", 5, fmt.Sprintf("%s proposes no-ops at instances without votes, because there are votes for a later one.", name(e.Server))
	},
	string(sim.EventForged): func(s *story, e sim.StageEvent) (string, int, string) {
		return "send", 4, fmt.Sprintf("The network returns the vote of %s to it, as if it came from %s.", name(e.To), name(e.Server))
	},
	"teach": func(s *story, e sim.StageEvent) (string, int, string) {
		if s.describe(e.Message).Instance < 1 {
			return "", 0, "" // it has missed only the preparation
		}
		return "send", 0, fmt.Sprintf("%s sends %s decisions that it has missed.", name(e.Server), name(e.To))
	},
	"snapshot": func(s *story, e sim.StageEvent) (string, int, string) {
		return "snapshot", 6, fmt.Sprintf("%s sends %s its checkpoint, because the votes that it has missed are deleted.", name(e.Server), name(e.To))
	},
	"learn": func(s *story, e sim.StageEvent) (string, int, string) {
		too := "too"
		switch more := len(s.events) - 1; {
		case more == 1:
			too = "and the next value"
		case more > 1:
			too = fmt.Sprintf("and the next %d values", more)
		}
		return "apply", 4, fmt.Sprintf("%s learns that “%s” is decided at instance %d, %s.", name(e.Server), s.text(e.Value), s.number(e.Instance), too)
	},
	string(sim.EventApplied): func(s *story, e sim.StageEvent) (string, int, string) {
		certain := "for ever"
		if s.broken != "" {
			certain = "as far as it can tell"
		}
		return "decide", 4, fmt.Sprintf("%s has counted votes of a majority in one ballot: “%s” is decided at instance %d, %s.", name(e.Server), s.text(e.Value), s.number(e.Instance), certain)
	},
	string(sim.EventDisagrees): func(s *story, e sim.StageEvent) (string, int, string) {
		other, value := s.opponent(e)
		return "violation", 0, fmt.Sprintf("%s and %s decided different values at instance %d: “%s” and “%s”.",
			name(other), name(e.Server), s.number(e.Instance), value, s.text(e.Value))
	},
	string(sim.EventAnswered): func(s *story, e sim.StageEvent) (string, int, string) {
		i := slices.IndexFunc(s.values, func(v value) bool { return v.call == e.ID })
		if i < 0 {
			return "", 0, ""
		}
		if e.Err != nil {
			s.values[i].State = "unknown"
			return "answer", 0, fmt.Sprintf("The client of %s stops waiting. It does not know whether “%s” is decided, or will be.", name(e.Server), s.values[i].Value.Value)
		}
		s.values[i].State = "confirmed"
		return "answer", 0, fmt.Sprintf("%s tells its client that “%s” is in the list.", name(e.Server), s.values[i].Value.Value)
	},
	string(sim.EventLeads): func(s *story, e sim.StageEvent) (string, int, string) {
		return "lead", 5, fmt.Sprintf("%s has the promises of a majority, and leads.", name(e.Server))
	},
	string(sim.EventFollows): func(s *story, e sim.StageEvent) (string, int, string) {
		return "follow", 0, fmt.Sprintf("%s no longer leads with ballot %s.", name(e.Server), s.actor(e.Server).last.Ballot)
	},
	string(sim.EventInstalled): func(s *story, e sim.StageEvent) (string, int, string) {
		return "snapshot", 6, fmt.Sprintf("%s has the checkpoint, and with it all values up to instance %d.", name(e.Server), s.number(e.Instance))
	},
	string(sim.EventTrimmed): func(s *story, e sim.StageEvent) (string, int, string) {
		if e.Instance <= s.trimmed || s.log[s.number(e.Instance)-1] == noOp { // another server was first, or it hardly matters
			return "", 0, ""
		}
		s.trimmed = e.Instance
		return "snapshot", 7, fmt.Sprintf("%s has its list up to instance %d on disk, and deletes the votes for it.", name(e.Server), s.number(e.Instance))
	},
	string(sim.EventFault): func(s *story, e sim.StageEvent) (string, int, string) {
		return "fault", 0, fmt.Sprintf("A fault: %s.", e.Text)
	},
	string(sim.EventStarted): func(s *story, e sim.StageEvent) (string, int, string) {
		return "restart", 0, fmt.Sprintf("%s starts.", name(e.Server))
	},
	string(sim.EventStopped): func(s *story, e sim.StageEvent) (string, int, string) {
		return "crash", 0, fmt.Sprintf("%s stops.", name(e.Server))
	},
	string(sim.EventTerminated): func(s *story, e sim.StageEvent) (string, int, string) {
		rule := 9
		if errors.Is(e.Err, acceptor.ErrStoreMismatch) {
			rule = 10
		}
		return "crash", rule, fmt.Sprintf("%s stops with an error: %v.", name(e.Server), e.Err)
	},
}

// opponent returns a server that decided another value than the event's, if possible one that
// still has it.
func (s *story) opponent(e sim.StageEvent) (id protocol.NodeID, value string) {
	i := s.number(e.Instance) - 1
	for _, v := range s.stage.Servers() {
		if d := s.actor(v.ID).decided; int64(len(d)) > i && d[i] != s.text(e.Value) {
			return v.ID, d[i]
		}
	}
	return e.Other, s.log[i]
}

// decided adds a value to the log, and marks the submitted values in it.
func (s *story) decided(v protocol.Value) {
	s.log = append(s.log, s.text(v))
	for _, command := range s.commands(v) {
		i := slices.IndexFunc(s.values, func(v value) bool { return v.State == "submitted" && v.Value.Value == command })
		if i >= 0 {
			s.values[i].State = "decided"
		}
	}
}

// adopts reports whether a reported vote has made a leader propose a value.
func (s *story) adopts(leader protocol.NodeID, instance int64, value string) bool {
	x := s.quorums.elections[leader]
	return x != nil && x.highest(instance).Value == value
}

// promised returns the ballot of a promise.
func (s *story) promised(e sim.StageEvent) string {
	if r, ok := e.Record.(*protocol.Promised); ok {
		return s.ballot(r.Ballot)
	}
	return s.ballot(e.Message.(*protocol.Promise).Ballot)
}
