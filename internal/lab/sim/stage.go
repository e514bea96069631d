package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"paxos/internal/node"
	"paxos/protocol"
	"paxos/storage"
)

// Stage is a cluster of list servers that a caller directs, for people to watch. It runs the
// production code on the simulator's disks and connections, with short, steady latencies, and
// without faults and clients of its own. The same calls always give the same events.
type Stage struct {
	w        *world
	events   []StageEvent
	messages int
	values   map[protocol.Instance]decidedBy
	cuts     map[way]bool
	broken   broken
	flights  map[int]*flight // the messages in flight, by their IDs
	run      *coroutine      // of Replay; nil: the caller directs the cluster
	ended    bool            // run has ended
	failure  *Failure
}

// decidedBy is the value of an instance, and the server that applied it first.
type decidedBy struct {
	value  string
	server protocol.NodeID
}

// StageEventKind is a kind of StageEvent.
type StageEventKind string

// The kinds of events.
const (
	EventSent       StageEventKind = "sent"       // Message is in flight, and arrives at Arrives
	EventForged     StageEventKind = "forged"     // like EventSent, but Server has not sent it; see BreakCountMessages
	EventLost       StageEventKind = "lost"       // Message does not reach To, which is cut off or down
	EventArrived    StageEventKind = "arrived"    // Message has reached To
	EventDropped    StageEventKind = "dropped"    // Message was in flight when its connection ended
	EventQueued     StageEventKind = "queued"     // Record waits for the disk
	EventDurable    StageEventKind = "durable"    // Record is durable
	EventApplied    StageEventKind = "applied"    // Value was decided at Instance, and applied
	EventTrimmed    StageEventKind = "trimmed"    // the list up to Instance is in a durable checkpoint, and its votes are deleted
	EventInstalled  StageEventKind = "installed"  // a checkpoint of the list up to Instance replaced the list
	EventStarted    StageEventKind = "started"    // the process found Restored in its store
	EventLeads      StageEventKind = "leads"      // the server leads
	EventFollows    StageEventKind = "follows"    // the server no longer leads
	EventAnswered   StageEventKind = "answered"   // a call of Submit has ended, with Err
	EventDisagrees  StageEventKind = "disagrees"  // Value was applied at Instance, and Other has applied another one
	EventTerminated StageEventKind = "terminated" // the process stopped with Err
	EventStopped    StageEventKind = "stopped"    // the process ended in another way
	EventFault      StageEventKind = "fault"      // a fault of Replay has begun or ended, as described in Text
)

// StageEvent is something that happened in the cluster. Fields that do not apply to its kind are zero.
type StageEvent struct {
	Kind     StageEventKind
	At       time.Duration   // since the start
	Server   protocol.NodeID // where it happened; of a message, the sender
	To       protocol.NodeID
	ID       int  // of the message or the call
	Again    bool // a cut has held up the message, which was lost until then
	Message  protocol.Message
	Arrives  time.Duration
	Record   protocol.Record
	Restored storage.Restored
	Instance protocol.Instance
	Value    protocol.Value
	Other    protocol.NodeID
	Err      error
	Text     string
}

// NewStage returns a cluster of list servers, none of which has started.
func NewStage(seed uint64, servers int) *Stage {
	w := emptyWorld(Options{Seed: seed, Shape: ShapeServers, Faults: []string{}})
	w.plan = calmPlan(w.random("plan"), servers)
	s := newStage(w)
	w.populate()
	w.later(seekEvery, w.seek)
	return s
}

func newStage(w *world) *Stage {
	w.stage = &Stage{w: w, values: map[protocol.Instance]decidedBy{}, cuts: map[way]bool{}, flights: map[int]*flight{}}
	return w.stage
}

// calmPlan returns a plan with latencies that people can follow. The log and the caches are small,
// so that a server that has missed a few values must fetch a checkpoint.
func calmPlan(r *rand.Rand, servers int) plan {
	return plan{
		features: presets[ShapeServers], acceptors: servers, cluster: protocol.ClusterID(r.Uint64() | 1), calm: true,
		datagram: 700, buffer: 1 << 20, queue: 8 << 20, checkpointBytes: 400, segmentBytes: 2 << 10, logBytes: 1, frontend: 16 << 10, images: imagePlan{cache: 64},
		latency: 500 * time.Microsecond, jitter: 100 * time.Microsecond, fsync: 300 * time.Microsecond,
		timing: node.Timing{Heartbeat: 50 * time.Millisecond, ElectionMin: 200 * time.Millisecond, ElectionMax: 400 * time.Millisecond},
	}
}

// Now returns the time since the start.
func (s *Stage) Now() time.Duration { return s.w.now }

// Next runs the simulator's next event, and returns what happened, which is often nothing of interest.
func (s *Stage) Next() []StageEvent {
	if s.run != nil {
		s.run.next()
	} else {
		_ = s.do(s.w.step) // Err returns the error
	}
	return s.Take()
}

// Take returns the events that other methods caused since the last call of Next or Take.
func (s *Stage) Take() []StageEvent {
	events := s.events
	s.events = nil
	return events
}

// Err returns why the run cannot continue, nil if it can.
func (s *Stage) Err() error {
	if s.failure == nil {
		return nil
	}
	return s.failure
}

// do runs a part of the simulation, and records its failure.
func (s *Stage) do(part func()) error {
	if s.failure == nil {
		s.failure = attempt(s.w, part)
	}
	return s.Err()
}

func (s *Stage) host(id protocol.NodeID) (*host, error) {
	if s.run != nil {
		return nil, errReplay
	}
	if h := s.w.hostOf(id); h != nil && !h.gone {
		return h, nil
	}
	return nil, fmt.Errorf("there is no server %d", id)
}

// running returns a server whose process runs.
func (s *Stage) running(id protocol.NodeID) (*host, error) {
	h, err := s.host(id)
	if err == nil && !h.up() {
		return nil, fmt.Errorf("server %d is down; restart it first", id)
	}
	return h, err
}

// Start starts a server's process.
func (s *Stage) Start(id protocol.NodeID) error {
	h, err := s.host(id)
	switch {
	case err != nil:
		return err
	case h.up():
		return fmt.Errorf("server %d runs already", id)
	}
	return s.do(h.start)
}

// callTimeout is how long a client waits for the answer to a call.
const callTimeout = 5 * time.Second

// Submit gives a server a command to append to the list. An EventAnswered with the returned number follows.
func (s *Stage) Submit(id protocol.NodeID, command []byte) (number int, err error) {
	h, err := s.running(id)
	if err != nil {
		return 0, err
	}
	s.messages++
	number = s.messages
	return number, s.do(func() {
		s.w.work.ask(h, h.process.Append([][]byte{command}), callTimeout, func(r *request) {
			s.add(StageEvent{Kind: EventAnswered, Server: id, ID: number, Err: r.call.Err()})
		})
	})
}

// StageServer is the state of a server.
type StageServer struct {
	ID       protocol.NodeID
	Role     protocol.Role
	Up       bool
	Paused   bool
	Leads    bool
	Leader   protocol.NodeID // as far as the server knows; 0: unknown
	Ballot   protocol.Ballot // of its proposer
	Promised protocol.Ballot // durable or not
	Applied  protocol.Instance
	Trim     protocol.Instance // votes up to here are deleted
	Timeout  time.Duration     // until a follower asks for votes, unless it hears its leader; 0: it follows none
	Member   bool
	Slow     bool // its disk, after SlowDisk
	Gone     bool // it was removed from the cluster, and shut down
}

// Servers returns the states of all servers.
func (s *Stage) Servers() []StageServer {
	var all []StageServer
	members := s.w.members()
	for _, h := range s.w.hosts {
		v := StageServer{ID: StageID(h.peer), Role: h.peer.Role, Up: h.up(), Paused: h.suspended, Slow: h.slow > 1, Gone: h.gone}
		v.Member = !h.voter() || protocol.HasMember(members.Voters, h.peer.ID)
		if p := h.process; h.up() {
			v.Leads, v.Leader, v.Ballot = p.Leads(), p.Leader(), p.Ballot()
			v.Promised, v.Applied, v.Trim = p.Promised(), p.Applied(), p.Trim()
			if at, follows := p.ElectionAt(); follows {
				v.Timeout = max(at.Sub(h.time()), 0)
			}
		}
		all = append(all, v)
	}
	return all
}

// Voters returns the ids of the members whose votes count at an instance. While the members change, it matters which instance.
func (s *Stage) Voters(i protocol.Instance) []protocol.NodeID {
	members := s.w.members()
	voters := members.Voters
	if members.Changing() && i < members.From {
		voters = members.Old
	}
	ids := make([]protocol.NodeID, len(voters))
	for n, m := range voters {
		ids[n] = m.ID
	}
	return ids
}

// The methods below record events. They do nothing without a Stage.

func (s *Stage) add(e StageEvent) {
	if s == nil {
		return
	}
	e.At = s.w.now
	s.events = append(s.events, e)
}

func (s *Stage) packet(kind StageEventKind, p *packet, arrives time.Duration) {
	if s == nil || p.ended || !p.from.staged() || !p.to.staged() {
		return
	}
	again := kind == EventSent && p.id != 0
	if p.id == 0 {
		s.messages++
		p.id = s.messages
	}
	if kind == EventSent || kind == EventForged {
		s.flights[p.id] = &flight{packet: p}
	}
	_, m, err := protocol.DecodeMessage(s.w.plan.cluster, p.data)
	if err != nil {
		return // the receiver drops it
	}
	s.add(StageEvent{Kind: kind, Server: StageID(p.from.peer), To: StageID(p.to.peer), ID: p.id, Again: again, Message: m, Arrives: arrives})
}

func (s *Stage) recorded(h *host, kind StageEventKind, records []protocol.Record) {
	if s == nil {
		return
	}
	for _, r := range records {
		s.add(StageEvent{Kind: kind, Server: StageID(h.peer), Record: r})
	}
}

func (s *Stage) applied(h *host, i protocol.Instance, value []byte) {
	if s == nil {
		return
	}
	e := StageEvent{Kind: EventApplied, Server: StageID(h.peer), Instance: i, Value: value}
	s.add(e)
	first, decided := s.values[i]
	switch {
	case !decided:
		s.values[i] = decidedBy{string(value), e.Server}
	case first.value != string(value):
		e.Kind, e.Other = EventDisagrees, first.server
		s.add(e)
	}
}
