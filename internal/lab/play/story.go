package play

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"paxos/internal/lab/sim"
	"paxos/list"
	"paxos/protocol"
)

// story keeps what people see of the cluster, and makes frames of it. narrate.go turns events into sentences.
type story struct {
	stage    *sim.Stage
	replay   bool   // of a run of the simulator
	broken   string // the rule that is switched off
	founders int    // number of servers in the first frame
	servers  map[protocol.NodeID]*actor
	base     protocol.Instance // instances up to here belong to the preparation; the first one shown is 1
	log      []string          // the decided values, from instance base+1 on
	values   []value           // submitted by people
	trimmed  protocol.Instance // some server has deleted its votes up to here
	answered int               // commands of the preparation
	flying   map[int]string    // names of the messages of earlier frames that have not arrived
	arrived  []int             // those that arrived since the last frame
	dropped  []int             // those that were lost since then
	reigns   int               // number of leaders so far
	links    int               // number of changes of the links and servers by people
	events   []sim.StageEvent  // of the frame that is being made
	narrated map[repeated]bool // what would be narrated repeatedly
	now      time.Duration     // time of the last frame, without the pauses
	pauses   time.Duration     // total length of the pauses
	quorums  quorums
	quiet    bool // the last frame said that the cluster is idle
}

// actor is what the story knows of a server.
type actor struct {
	votes    map[protocol.Instance]Vote
	decided  []string        // from instance base+1 on
	promise  protocol.Ballot // the highest durable one
	answered protocol.Ballot // of the last promise that it has sent
	last     Server          // as last shown
}

// value is a submitted value.
type value struct {
	Value
	call   int
	server protocol.NodeID
}

func newStory(stage *sim.Stage) story {
	return story{
		stage:    stage,
		servers:  map[protocol.NodeID]*actor{},
		flying:   map[int]string{},
		narrated: map[repeated]bool{},
		quorums:  quorums{instance: 1, tallies: map[int64][]*tally{}, elections: map[protocol.NodeID]*election{}},
	}
}

func (s *story) actor(id protocol.NodeID) *actor {
	a := s.servers[id]
	if a == nil {
		a = &actor{votes: map[protocol.Instance]Vote{}}
		s.servers[id] = a
	}
	return a
}

// prologue takes the events before the first frame.
func (s *story) prologue(events []sim.StageEvent) {
	for _, e := range events {
		switch e.Kind {
		case sim.EventApplied:
			s.base = max(s.base, e.Instance)
			s.trimmed = s.base
		case sim.EventDurable:
			s.actor(e.Server).promised(e.Record)
		case sim.EventAnswered:
			s.answered++
		}
	}
}

// idle returns the frame for a cluster in which nothing of interest happens.
func (s *story) idle() Frame {
	text := "Nothing is left to do. Heartbeats show that the leader is alive."
	if !s.led() {
		text = "Nothing can happen: no server can get the promises of a majority."
	}
	f := s.frame(0, "quiet", 0, "%s", text)
	s.quiet = true
	return f
}

// failed returns the frame of a failed check, or of a panic of the production code.
func (s *story) failed(err error) Frame {
	f := s.frame(0, "violation", 0, "A check of the simulator failed: %v.", err)
	f.Violation = &Violation{Text: f.Text, Servers: []protocol.NodeID{}, Values: []string{}}
	return f
}

// led reports whether a server leads. One that is paused only believes so.
func (s *story) led() bool {
	return slices.ContainsFunc(s.stage.Servers(), func(v sim.StageServer) bool { return v.Leads && !v.Paused })
}

// frame returns the present state as a frame.
func (s *story) frame(server protocol.NodeID, kind string, rule int, format string, args ...any) Frame {
	f := Frame{At: s.clock().Microseconds(), Server: server, Kind: kind, Rule: rule, Text: fmt.Sprintf(format, args...), Arrived: s.arrived, Dropped: s.dropped}
	s.arrived, s.dropped, s.quiet = nil, nil, false
	f.Focus = s.focus()
	f.Timers = map[protocol.NodeID]int64{}
	servers := s.stage.Servers()
	for _, v := range servers {
		a := s.actor(v.ID)
		if v.Timeout > 0 && !v.Paused {
			f.Timers[v.ID] = v.Timeout.Milliseconds()
		}
		if now := s.server(v, a); !reflect.DeepEqual(now, a.last) {
			a.last = now
			f.Servers = append(f.Servers, now)
		}
		for _, to := range servers {
			if s.stage.IsCut(v.ID, to.ID) && (v.ID < to.ID || !s.stage.IsCut(to.ID, v.ID)) {
				f.Cuts = append(f.Cuts, [2]protocol.NodeID{v.ID, to.ID})
			}
		}
	}
	for _, v := range s.values[max(len(s.values)-shown, 0):] {
		f.Values = append(f.Values, v.Value)
	}
	return f
}

// maxPause is the longest time that passes between two frames while no message is in flight.
const maxPause = time.Millisecond

// clock returns the simulated time, without the parts of longer pauses that exceed maxPause.
func (s *story) clock() time.Duration {
	now := s.stage.Now() - s.pauses
	if long := now - s.now - maxPause; long > 0 && len(s.flying) == 0 {
		s.pauses += long
		now -= long
	}
	s.now = now
	return now
}

// server returns the state of a server for people.
func (s *story) server(v sim.StageServer, a *actor) Server {
	r := Server{
		ID: v.ID, Name: capitalized(name(v.ID)), Kind: v.Role.String(),
		Up: v.Up, Paused: v.Paused, Member: v.Member, Disk: "ok", Votes: []Vote{}, Decided: []string{},
		Ballot: s.ballot(v.Ballot), Promised: s.ballot(v.Promised), Applied: int64(len(a.decided)),
	}
	switch {
	case !v.Up:
		r.Role, r.Promised = "down", s.ballot(a.promise)
	case v.Role == protocol.RoleAcceptor || v.Role == protocol.RoleLearner:
	case v.Leads:
		r.Role = "leader"
	case v.Leader == 0 && v.Promised.Proposer == v.ID:
		r.Role = "candidate"
	default:
		r.Role = "follower"
	}
	if v.Up {
		r.Wants = s.wants(v.ID)
	}
	if v.Slow {
		r.Disk = "slow"
	}
	for _, vote := range a.votes {
		r.Votes = append(r.Votes, vote)
		r.Written = max(r.Written, vote.Instance)
		if vote.Durable {
			r.Durable = max(r.Durable, vote.Instance)
		}
	}
	slices.SortFunc(r.Votes, func(x, y Vote) int { return int(x.Instance - y.Instance) })
	r.Votes = r.Votes[max(len(r.Votes)-shown, 0):]
	skip := max(len(a.decided)-shown, 0)
	r.Decided = append(r.Decided, a.decided[skip:]...)
	r.First = int64(skip) + 1
	return r
}

// wants returns the values that clients have given to a server, and that it does not know to be decided.
func (s *story) wants(id protocol.NodeID) (values []string) {
	for _, v := range s.values {
		inList := func(decided string) bool { return slices.Contains(strings.Split(decided, ", "), v.Value.Value) }
		if v.server == id && (v.State == "submitted" || v.State == "decided") && !slices.ContainsFunc(s.actor(id).decided, inList) {
			values = append(values, v.Value.Value)
		}
	}
	return values
}

// ballot returns a ballot as the servers know it, without its incarnation.
func (s *story) ballot(b protocol.Ballot) string {
	if b.IsZero() {
		return ""
	}
	b = s.stage.Known(b)
	return fmt.Sprintf("%d.%d", b.Round, b.Proposer)
}

// number returns the number of an instance for people. It is below 1 for those of the preparation.
func (s *story) number(i protocol.Instance) int64 { return int64(i) - int64(s.base) }

// instance is the inverse of number.
func (s *story) instance(number int64) protocol.Instance { return s.base + protocol.Instance(number) }

// hasCache reports whether a server's disk only claims that data is durable. Servers that are added have honest disks.
func (s *story) hasCache(id protocol.NodeID) bool {
	return s.broken == sim.BreakEarlyReply && int(id) <= s.founders
}

// powerLost removes what a server had not yet made durable.
func (s *story) powerLost(id protocol.NodeID) {
	a := s.actor(id)
	if s.hasCache(id) {
		// Nothing has reached the disk since the first frame. The restart shows what is left.
		a.promise = protocol.Ballot{}
		a.decided = nil
	}
	maps.DeleteFunc(a.votes, func(_ protocol.Instance, v Vote) bool { return !v.Durable })
}

// take updates the state by an event.
func (s *story) take(e sim.StageEvent) {
	s.count(e)
	a := s.actor(e.Server)
	switch e.Kind {
	case sim.EventSent:
		if m, ok := e.Message.(*protocol.Promise); ok {
			a.answered = m.Ballot
		}
	case sim.EventArrived, sim.EventDropped:
		s.landed(e)
	case sim.EventQueued, sim.EventDurable:
		if r, ok := e.Record.(*protocol.Voted); ok {
			s.voted(e.Server, r.Vote, e.Kind == sim.EventDurable)
		}
		if e.Kind == sim.EventDurable {
			a.promised(e.Record)
		}
	case sim.EventFault:
		s.links++
	case sim.EventLeads:
		s.reigns++
	case sim.EventStarted:
		a.votes, a.promise = map[protocol.Instance]Vote{}, e.Restored.Promised
		for i := range s.values { // its clients have lost their connections
			if s.values[i].server == e.Server {
				s.values[i].server = 0
			}
		}
		for _, v := range e.Restored.Votes {
			s.voted(e.Server, v, true)
		}
		a.decided = a.decided[:min(max(s.number(e.Restored.Applied), 0), int64(len(a.decided)))]
	case sim.EventApplied:
		if s.number(e.Instance) > 0 {
			a.decided = append(a.decided, s.text(e.Value))
			if s.number(e.Instance) > int64(len(s.log)) {
				s.decided(e.Value)
			}
		}
	case sim.EventInstalled:
		a.decided = slices.Clone(s.log[:s.number(e.Instance)])
	case sim.EventTrimmed:
		maps.DeleteFunc(a.votes, func(i protocol.Instance, _ Vote) bool { return i <= e.Instance })
	}
}

// landed removes a message from those in flight.
func (s *story) landed(e sim.StageEvent) {
	if _, shown := s.flying[e.ID]; !shown {
		return
	}
	s.clock() // while the message is in flight
	delete(s.flying, e.ID)
	if e.Kind == sim.EventArrived {
		s.arrived = append(s.arrived, e.ID)
	} else {
		s.dropped = append(s.dropped, e.ID)
	}
}

// promised keeps the ballot of a durable promise or vote.
func (a *actor) promised(r protocol.Record) {
	var b protocol.Ballot
	switch r := r.(type) {
	case *protocol.Voted:
		b = r.Vote.Ballot
	case *protocol.Promised:
		b = r.Ballot
	}
	if a.promise.Less(b) {
		a.promise = b
	}
}

func (s *story) voted(id protocol.NodeID, v protocol.Vote, durable bool) {
	if vote := s.vote(v); vote.Instance > 0 {
		vote.Durable = durable && !s.hasCache(id)
		s.actor(id).votes[v.Instance] = vote
	}
}

// vote returns a vote for people.
func (s *story) vote(v protocol.Vote) Vote {
	return Vote{Instance: s.number(v.Instance), Ballot: s.ballot(v.Ballot), Value: s.text(v.Value), cast: v.Ballot}
}

// noOp is the text of a value without commands.
const noOp = "no-op"

// membersText begins the text of a change of the members.
const membersText = "members: "

// text returns the commands in a value, or the first ones.
func (s *story) text(v protocol.Value) string {
	const most = 4
	items := s.commands(v)
	if len(items) == 0 {
		return noOp
	}
	if more := len(items) - most; more > 0 {
		items = append(items[:most], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(items, ", ")
}

// commands returns the commands in a value, which must be valid.
func (s *story) commands(v protocol.Value) (items []string) {
	for len(v) > 0 {
		item, rest, err := v.Next()
		if err != nil {
			panic(fmt.Sprintf("play: a value that was sent is damaged: %v", err))
		}
		v = rest
		switch {
		case item.Change != nil && item.Change.Settle:
			items = append(items, membersText+"confirmed")
		case item.Change != nil && len(item.Change.Learners) > 0:
			items = append(items, membersText+numbers(protocol.IDs(item.Change.Learners))+" without a vote")
		case item.Change != nil:
			items = append(items, membersText+numbers(protocol.IDs(item.Change.Voters))+" vote")
		case item.Retain != nil:
			items = append(items, "trim")
		case item.Open:
			items = append(items, "session")
		}
		for _, command := range list.Entries(0, item.Run.Block) {
			if s.replay {
				items = append(items, sim.CommandName(command))
			} else {
				items = append(items, string(command))
			}
		}
	}
	return items
}
