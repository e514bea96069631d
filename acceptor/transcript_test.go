package acceptor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"paxos/internal/lab/transcript/args"
	"paxos/protocol"
)

// TestTranscripts runs the files in testdata/transcripts. Each handler has a command:
//
//	new trim= votes=(instance:ballot:value ...) pins=(acceptor:store ...) page= open= bytes=
//	accept ballot= i= v=... | prepare ballot= from= target= pins= | heartbeat ballot= pins= | prevote round=
//	transfer-leadership from= id= ballot= to= | store-mismatch from= id= store= pinned=
//	trim to= | learned to= | low is= | configure members=(id ...) next= | disconnected id=
//	sleep ms= | together (several lines, one output) | state | recovered
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata/transcripts", func(t *testing.T, path string) {
		s := &script{t: t}
		datadriven.RunTest(t, path, s.run)
	})
}

type script struct {
	t   *testing.T
	a   *Acceptor
	now protocol.Time
}

var self = protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: 1}, Store: 0xa1}

var leader = protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 7}, Store: 0xb7}

func (s *script) run(t *testing.T, d *datadriven.TestData) string {
	var out protocol.Output
	switch d.Cmd {
	case "new":
		return s.start(d)
	case "sleep":
		s.now = s.now.Add(time.Duration(args.Number(d, "ms")) * time.Millisecond)
		return "ok"
	case "trim":
		s.a.Trim(protocol.Instance(args.Number(d, "to")))
		return s.state()
	case "learned":
		s.a.Learned(protocol.Instance(args.Number(d, "to")))
		return "ok"
	case "configure":
		var members []protocol.Member
		for _, id := range args.List(d, "members") {
			members = append(members, protocol.Member{ID: protocol.NodeID(id[0] - '0')})
		}
		s.a.Configure(members, protocol.NodeID(args.Number(d, "next")))
		return "ok"
	case "disconnected":
		s.a.Disconnected(protocol.NodeID(args.Number(d, "id")))
		return "ok"
	case "low":
		s.a.SetLow(args.Text(d, "is") == "true")
		return "ok"
	case "recovered":
		s.a.Recovered()
		return "ok"
	case "state":
		return s.state()
	case "together":
		for line := range strings.Lines(d.Input) {
			cmd, cmdArgs, err := datadriven.ParseLine(strings.TrimSpace(line))
			if err != nil {
				t.Fatal(err)
			}
			s.a.Step(s.now, leader, message(&datadriven.TestData{Cmd: cmd, CmdArgs: cmdArgs}), &out)
		}
	default:
		s.a.Step(s.now, sender(d), message(d), &out)
	}
	return args.Output(&out)
}

// sender returns the leader, or process 7 with the role
// in from= or role=, with the ID in id= if there is one.
func sender(d *datadriven.TestData) protocol.Sender {
	from := leader
	for role := protocol.RoleClient; role <= protocol.RoleServer; role++ {
		if args.Text(d, "from") == role.String() || args.Text(d, "role") == role.String() {
			from.Role = role
		}
	}
	if id := args.Number(d, "id"); id != 0 && d.Cmd != "store-mismatch" {
		from.ID = protocol.NodeID(id)
	}
	return from
}

func (s *script) start(d *datadriven.TestData) string {
	cfg := Config{Self: self, PageBytes: int(args.Number(d, "page")), MaxOpen: int(args.Number(d, "open")),
		MaxVoteBytes: int(args.Number(d, "bytes")), Window: 9000}
	r := Restored{Promised: args.Ballot(args.Text(d, "promised")), Trim: protocol.Instance(args.Number(d, "trim")), Pins: args.Bindings(d)}
	r.Recovering = d.HasArg("recovering")
	for _, v := range args.List(d, "votes") {
		f := strings.Split(v, ":")
		var i protocol.Instance
		fmt.Sscan(f[0], &i)
		r.Votes = append(r.Votes, protocol.Vote{Ballot: args.Ballot(f[1]), Instance: i, Value: protocol.Value(f[2])})
	}
	a, err := New(cfg, r)
	if err != nil {
		return err.Error()
	}
	s.a, s.now = a, 0
	return s.state()
}

func (s *script) state() string {
	var b strings.Builder
	fmt.Fprintf(&b, "promised %s, trim %d, pins %v\n", s.a.Promised(), s.a.TrimPoint(), s.a.Pins())
	if n := s.a.Stats().PinConflicts; n > 0 {
		fmt.Fprintf(&b, "%d pin conflicts\n", n)
	}
	if n := s.a.Stats().Unvouched; n > 0 {
		fmt.Fprintf(&b, "%d unvouched\n", n)
	}
	for _, v := range s.a.VotesAbove(0) {
		fmt.Fprintf(&b, "vote %d@%s %q\n", v.Instance, v.Ballot, v.Value)
	}
	return b.String()
}

// ownBindings are the bindings of a leader that knows only this acceptor.
var ownBindings = []protocol.StoreBinding{{Acceptor: self.ID, Store: self.Store}}

func message(d *datadriven.TestData) protocol.Message {
	b := args.Ballot(args.Text(d, "ballot"))
	switch d.Cmd {
	case "accept":
		return &protocol.Accept{Ballot: b, Instance: protocol.Instance(args.Number(d, "i")), Value: protocol.Value(args.Text(d, "v"))}
	case "prepare":
		return &protocol.Prepare{Ballot: b, From: protocol.Instance(args.Number(d, "from")),
			Target: protocol.NodeID(args.Number(d, "target")), Pins: args.Bindings(d)}
	case "heartbeat":
		bindings := args.Bindings(d)
		if len(args.List(d, "pins")) == 0 {
			bindings = ownBindings
		}
		return &protocol.Heartbeat{Ballot: b, Round: args.Number(d, "round"), Full: d.HasArg("full"), Pins: bindings}
	case "transfer-leadership":
		return &protocol.TransferLeadership{Ballot: b, Target: protocol.NodeID(args.Number(d, "to"))}
	case "prevote":
		return &protocol.PreVote{Round: args.Number(d, "round")}
	case "store-mismatch":
		return &protocol.StoreMismatch{Acceptor: protocol.NodeID(args.Number(d, "id")),
			Store: protocol.StoreID(args.Number(d, "store")), Pinned: protocol.StoreID(args.Number(d, "pinned"))}
	}
	panic("unknown command " + d.Cmd)
}
