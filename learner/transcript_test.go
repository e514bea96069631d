package learner

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"paxos/internal/lab/transcript/args"
	"paxos/protocol"
)

// TestTranscripts runs the files in testdata/transcripts. Each
// command is a message from the leader, or from the peer in from=:
//
//	new applied= pins=(acceptor:store ...) ahead= held= cache= page= reply= acceptors=
//	accept ballot= i= v= mark=(ballot,first,last) | accepted from= store= ballot= i=(first-last ...)
//	heartbeat ballot= to= mark= | decided applied= i=(instance:value ...) | trimmed from= trim= applied=
//	ask first= last= target= | advance to= | checkpointed to= | sleep ms= | tick | state
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata/transcripts", func(t *testing.T, path string) {
		s := &script{}
		datadriven.RunTest(t, path, s.run)
	})
}

type script struct {
	l   *Learner
	now protocol.Time
}

var self = protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleLearner, ID: 9}, Store: 0xc9}

var leader = protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 0xb1}

func acceptor(id protocol.NodeID) protocol.Sender {
	return protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: id}, Store: 0xa0 + protocol.StoreID(id)}
}

func members(n int) protocol.Quorum {
	q, err := protocol.QuorumOf(n)
	if err != nil {
		panic(err)
	}
	return q
}

func peers(n int) (list []protocol.Peer) {
	for id := range n {
		list = append(list, acceptor(protocol.NodeID(id+1)).Peer)
	}
	return list
}

func (s *script) run(t *testing.T, d *datadriven.TestData) (result string) {
	defer func() {
		if p := recover(); p != nil {
			result = fmt.Sprintln("PANIC", p)
		}
	}()
	var out protocol.Output
	switch d.Cmd {
	case "new":
		s.start(d)
		return "ok"
	case "sleep":
		s.now = s.now.Add(time.Duration(args.Number(d, "ms")) * time.Millisecond)
		return "ok"
	case "advance":
		s.l.Advance(protocol.Instance(args.Number(d, "to")))
		return s.state()
	case "checkpointed":
		s.l.Checkpointed(protocol.Instance(args.Number(d, "to")))
		return s.state()
	case "state":
		return s.state()
	case "tick":
		if at, ok := s.l.Deadline(); !ok || at > s.now {
			return "not due"
		}
		s.l.Tick(s.now, &out)
	default:
		from, m := message(d)
		s.l.Step(s.now, from, m, &out)
	}
	return args.Output(&out)
}

func (s *script) start(d *datadriven.TestData) {
	n := int(args.Number(d, "acceptors"))
	if n == 0 {
		n = 3
	}
	s.now = 0
	s.l = New(Config{Self: self, Quorum: members(n), Peers: peers(n), MaxAhead: int(args.Number(d, "ahead")),
		MaxHeldBytes: int(args.Number(d, "held")), CacheBytes: int(args.Number(d, "cache")), PageBytes: int(args.Number(d, "page")),
		ReplyBytes: int(args.Number(d, "reply")), Seed: 1}, protocol.Instance(args.Number(d, "applied")), args.Bindings(d))
}

func (s *script) state() string {
	peer, trim, behind := s.l.Behind()
	st := s.l.Stats()
	conflicts := ""
	if st.PinConflicts > 0 {
		conflicts = fmt.Sprintf(", %d conflicts", st.PinConflicts)
	}
	return fmt.Sprintf("next %d, watermark %d, held %d, cached %d from %d, behind %t (%s %d, trim %d)\n", s.l.Next(),
		s.l.Watermark(), st.HeldBytes, st.CacheBytes, s.l.recent.first, behind, peer.Role, peer.ID, trim) +
		fmt.Sprintf("pins %v%s\n", s.l.bindings.List(), conflicts)
}

func message(d *datadriven.TestData) (protocol.Sender, protocol.Message) {
	b := args.Ballot(args.Text(d, "ballot"))
	from := acceptor(protocol.NodeID(args.Number(d, "from")))
	if store := args.Number(d, "store"); store != 0 {
		from.Store = protocol.StoreID(store)
	}
	switch d.Cmd {
	case "accept":
		return leader, &protocol.Accept{Ballot: b, Instance: protocol.Instance(args.Number(d, "i")),
			Value: protocol.Value(args.Text(d, "v")), Mark: markOf(d)}
	case "accepted":
		m := &protocol.Accepted{Ballot: b}
		for _, v := range args.List(d, "i") {
			var s protocol.Span
			if n, _ := fmt.Sscanf(v, "%d-%d", &s.First, &s.Last); n == 1 {
				s.Last = s.First
			}
			m.Spans = append(m.Spans, s)
		}
		return from, m
	case "heartbeat":
		return leader, &protocol.Heartbeat{Ballot: b, Decided: protocol.Instance(args.Number(d, "to")), Mark: markOf(d)}
	case "decided":
		m := &protocol.Decided{Applied: protocol.Instance(args.Number(d, "applied"))}
		for _, v := range args.List(d, "i") {
			var i protocol.Instance
			fmt.Sscan(v, &i)
			m.Decisions = append(m.Decisions, protocol.Decision{Instance: i, Value: protocol.Value(v[strings.Index(v, ":")+1:])})
		}
		return from, m
	case "trimmed":
		return from, &protocol.Trimmed{Trim: protocol.Instance(args.Number(d, "trim")), Applied: protocol.Instance(args.Number(d, "applied"))}
	case "ask":
		target := self.Peer
		if id := args.Number(d, "target"); id != 0 {
			target.ID = protocol.NodeID(id)
		}
		return from, &protocol.Ask{Target: target, Span: protocol.Span{First: protocol.Instance(args.Number(d, "first")), Last: protocol.Instance(args.Number(d, "last"))}}
	}
	panic("unknown command " + d.Cmd)
}

func markOf(d *datadriven.TestData) (m protocol.CommitMark) {
	if v := args.List(d, "mark"); len(v) == 3 {
		m.Ballot = args.Ballot(v[0])
		fmt.Sscan(v[1], &m.First)
		fmt.Sscan(v[2], &m.Last)
	}
	return m
}
