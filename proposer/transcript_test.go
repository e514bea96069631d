package proposer

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"paxos/internal/lab/transcript/args"
	"paxos/protocol"
)

// TestTranscripts runs a proposer through the files in testdata. Each file
// is a transcript that reads from top to bottom. "go test -run Transcripts
// -rewrite" replaces the expected output with the actual one, for review.
//
//	new [role=server] [applied=N] [round=N] [pins=(A:STORE,...)] [acceptors=N] [bytes=N] [priority=N]  a new proposer 1
//	at=MS                    sets the clock before the command
//	tick, tick-due           Tick now, or at the Deadline
//	MESSAGE [from=ACCEPTOR] [role=learner] ...   Step
//	list ID=SEQ ...          the last applied command of each session
//	applied N [advanced=S:Q] [opened=NONCE:S] [skipped=S:Q] [expired=S] [fetched]
//	transfer-to PROPOSER     TransferLeadership, to any proposer if 0
//	disconnected PEER        the connection from the peer has ended
//	resumed MS               the process was suspended for MS
//	expect-pauses MS         ExpectPauses
//	configure FROM:ID+ID+... [FROM:ID+ID+...] [epoch=N]   the voters
//	flush, state
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		tr := &script{}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			var b strings.Builder
			tr.line(t, &b, d)
			for line := range strings.Lines(d.Input) {
				cmd, cmdArgs, err := datadriven.ParseLine(line)
				must(t, err)
				tr.line(t, &b, &datadriven.TestData{Cmd: cmd, CmdArgs: cmdArgs})
			}
			return cmp.Or(b.String(), args.Nothing)
		})
	})
}

// script is the proposer and the clock of one transcript.
type script struct {
	p    *Proposer
	now  protocol.Time
	list *listModel
	d    *datadriven.TestData // the current line
	word []string             // its arguments without a value
}

func (tr *script) line(t *testing.T, b *strings.Builder, d *datadriven.TestData) {
	tr.d, tr.word = d, args.Words(d)
	if at := args.Text(d, "at"); at != "" {
		ms, err := strconv.ParseFloat(at, 64)
		must(t, err)
		tr.now = protocol.Time(ms * 1e6)
	}
	var out protocol.Output
	tr.do(t, b, d.Cmd, &out)
	b.WriteString(strings.TrimSuffix(args.Output(&out), args.Nothing))
}

func (tr *script) do(t *testing.T, b *strings.Builder, cmd string, out *protocol.Output) {
	switch cmd {
	case "new":
		tr.create(t)
	case "tick":
		tr.p.Tick(tr.now, out)
	case "tick-due":
		at, _ := tr.p.Deadline()
		tr.now = max(tr.now, at)
		fmt.Fprintf(b, "at %v\n", time.Duration(tr.now))
		tr.p.Tick(tr.now, out)
	case "list":
		clear(tr.list.last)
		for _, a := range tr.d.CmdArgs {
			tr.list.last[protocol.SessionID(atoi(a.Key))] = protocol.Seq(atoi(a.Vals[0]))
		}
	case "applied":
		tr.applied(out)
	case "flush":
		tr.p.Flush(tr.now, out)
	case "configure":
		tr.configure(t)
	case "transfer-to":
		fmt.Fprintf(b, "transfers: %t\n", tr.p.TransferLeadership(tr.now, protocol.NodeID(atoi(tr.word[0])), out))
	case "disconnected":
		tr.p.Disconnected(tr.now, protocol.NodeID(atoi(tr.word[0])))
	case "resumed":
		tr.p.Resumed(tr.now, time.Duration(atoi(tr.word[0]))*time.Millisecond)
	case "expect-pauses":
		tr.p.ExpectPauses(time.Duration(atoi(tr.word[0])) * time.Millisecond)
	case "state":
		tr.state(b)
	default:
		from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: protocol.NodeID(tr.num("from"))}}
		from.Store = protocol.StoreID(0xa0 + tr.num("from"))
		if s := tr.num("store"); s != 0 {
			from.Store = protocol.StoreID(s)
		}
		for role := protocol.RoleClient; role <= protocol.RoleServer; role++ {
			if args.Text(tr.d, "role") == role.String() {
				from.Role = role
			}
		}
		tr.p.Step(tr.now, from, tr.message(t, cmd), out)
	}
}

func (tr *script) state(b *strings.Builder) {
	p := tr.p
	fmt.Fprintf(b, "%s, ballot %s, follows %v, applied %d", p.state, shortBallot(p.ballot), p.Leader(), p.applied)
	if p.lead.next > p.lead.first {
		fmt.Fprintf(b, ", open %d to %d, in flight %d", p.lead.first, p.lead.next-1, p.lead.inFlight)
	}
	if queued := p.admit.Stats().Queued; queued > 0 {
		fmt.Fprintf(b, ", queued %d bytes", queued)
	}
	fmt.Fprintln(b)
}

// role returns the role argument, RoleProposer by default.
func (tr *script) role() protocol.Role {
	if args.Text(tr.d, "role") == "server" {
		return protocol.RoleServer
	}
	return protocol.RoleProposer
}

func (tr *script) create(t *testing.T) {
	n := tr.num("acceptors")
	if n == 0 {
		n = 3
	}
	q, err := protocol.QuorumOf(n)
	must(t, err)
	tr.list = newListModel()
	tr.p = New(Config{
		Self: protocol.Sender{Peer: protocol.Peer{Role: tr.role(), ID: 1}}, Quorum: q, Incarnation: args.Incarnation,
		Seed: 1, ValueBytes: max(tr.num("bytes"), 200), windowInstances: 4, WindowBytes: 4000, Priority: uint32(tr.num("priority")),
		AwaitFounders: tr.d.HasArg("founders"),
	}, Restored{Round: uint64(tr.num("round")), Applied: protocol.Instance(tr.num("applied")), Pins: args.Bindings(tr.d)}, tr.list)
}

func (tr *script) configure(t *testing.T) {
	var configs []protocol.Configuration
	for _, word := range tr.word {
		from, list, _ := strings.Cut(word, ":")
		var ids []protocol.NodeID
		for id := range strings.SplitSeq(list, "+") {
			ids = append(ids, protocol.NodeID(atoi(id)))
		}
		q, err := protocol.NewQuorum(ids...)
		must(t, err)
		configs = append(configs, protocol.Configuration{From: protocol.Instance(atoi(from)), Quorum: q})
	}
	m, err := protocol.NewMembership(uint64(tr.num("epoch")), configs...)
	must(t, err)
	tr.p.Configure(tr.now, m)
}

func (tr *script) applied(out *protocol.Output) {
	e := &protocol.Effects{}
	for _, p := range tr.pairs("advanced") {
		e.Advanced = append(e.Advanced, protocol.Ack{Session: protocol.SessionID(atoi(p[0])), Through: protocol.Seq(atoi(p[1]))})
	}
	for _, p := range tr.pairs("skipped") {
		e.Skipped = append(e.Skipped, protocol.Ack{Session: protocol.SessionID(atoi(p[0])), Through: protocol.Seq(atoi(p[1]))})
	}
	for _, p := range tr.pairs("opened") {
		e.Opened = append(e.Opened, protocol.Opened{Nonce: nonce(p[0]), Session: protocol.SessionID(atoi(p[1]))})
	}
	if s := args.Text(tr.d, "expired"); s != "" {
		e.Expired = append(e.Expired, protocol.SessionID(atoi(s)))
	}
	if len(tr.word) > 1 {
		e = nil // a peer's checkpoint
	}
	tr.p.Applied(tr.now, protocol.Instance(atoi(tr.word[0])), e, out)
}

func (tr *script) message(t *testing.T, cmd string) protocol.Message {
	switch cmd {
	case "prevote-response":
		return &protocol.PreVoteResponse{Round: uint64(tr.num("round")), Granted: len(tr.word) > 0 && tr.word[0] == "granted", Promised: tr.ballot("promised")}
	case "promise":
		return tr.promise()
	case "nack":
		return &protocol.Nack{Ballot: tr.ballot("ballot"), Promised: tr.ballot("promised")}
	case "heartbeat":
		return &protocol.Heartbeat{Ballot: tr.ballot("ballot")}
	case "heartbeat-ack":
		return tr.heartbeatAck()
	case "read":
		return &protocol.Read{ID: uint64(tr.num("id"))}
	case "reconfigure":
		return tr.reconfigure()
	case "transfer-leadership":
		return &protocol.TransferLeadership{Ballot: tr.ballot("ballot"), Target: protocol.NodeID(tr.num("to"))}
	case "claim-leadership":
		return &protocol.ClaimLeadership{Ballot: tr.ballot("ballot"), Priority: uint32(tr.num("priority"))}
	case "prepare":
		return &protocol.Prepare{Ballot: tr.ballot("ballot"), From: 1}
	case "accept":
		return &protocol.Accept{Ballot: tr.ballot("ballot"), Instance: protocol.Instance(tr.num("instance"))}
	case "accepted":
		first, last, ok := strings.Cut(args.Text(tr.d, "span"), "-")
		if !ok {
			last = first
		}
		span := protocol.Span{First: protocol.Instance(atoi(first)), Last: protocol.Instance(atoi(last))}
		return &protocol.Accepted{Ballot: tr.ballot("ballot"), Spans: []protocol.Span{span}}
	case "trimmed":
		return &protocol.Trimmed{Trim: protocol.Instance(tr.num("trim")), Applied: protocol.Instance(tr.num("trim"))}
	case "open":
		return &protocol.Open{Nonce: nonce(tr.word[0])}
	case "submit":
		size := max(tr.num("size"), 4)
		return &protocol.Submit{Run: makeRun(tr.num("session"), tr.num("first"), tr.num("count"), size)}
	}
	t.Fatalf("unknown command %q", cmd)
	return nil
}

func (tr *script) heartbeatAck() *protocol.HeartbeatAck {
	return &protocol.HeartbeatAck{
		Ballot: tr.ballot("ballot"), Round: uint64(tr.num("round")), Window: uint32(tr.num("window")), Low: args.Text(tr.d, "low") == "true",
		Applied: protocol.Instance(max(tr.num("applied"), tr.num("trim"))), Trim: protocol.Instance(tr.num("trim")),
	}
}

func (tr *script) reconfigure() *protocol.Reconfigure {
	c := protocol.Change{Epoch: uint64(tr.num("epoch")), Next: protocol.NodeID(tr.num("next"))}
	for id := range strings.SplitSeq(args.Text(tr.d, "voters"), "+") {
		c.Voters = append(c.Voters, protocol.Member{ID: protocol.NodeID(atoi(id))})
	}
	return &protocol.Reconfigure{Change: c}
}

func (tr *script) promise() *protocol.Promise {
	m := &protocol.Promise{
		Ballot: tr.ballot("ballot"), From: protocol.Instance(max(tr.num("page"), 1)), Next: protocol.Instance(tr.num("next")),
		Trim: protocol.Instance(tr.num("trim")), Pins: args.Bindings(tr.d),
	}
	for _, p := range tr.pairs("votes") { // instance:round.proposer:value
		value := makeRun(9, 1, 1, 0)
		value.Block = protocol.AppendPayload(nil, []byte(p[2]))
		m.Votes = append(m.Votes, protocol.Vote{
			Instance: protocol.Instance(atoi(p[0])), Ballot: args.Ballot(p[1]), Value: protocol.Value(nil).AppendRun(value),
		})
	}
	return m
}

func (tr *script) num(key string) int { return int(args.Number(tr.d, key)) }

func (tr *script) ballot(key string) protocol.Ballot { return args.Ballot(args.Text(tr.d, key)) }

func atoi(s string) int {
	n, err := strconv.ParseInt(s, 0, 64)
	if err != nil {
		panic(err)
	}
	return int(n)
}

// pairs splits each value of an argument at its colons.
func (tr *script) pairs(key string) (list [][]string) {
	for _, part := range args.List(tr.d, key) {
		list = append(list, strings.Split(part, ":"))
	}
	return list
}

func nonce(s string) (n protocol.Nonce) {
	copy(n[:], s)
	return n
}

func makeRun(session, first, count, size int) protocol.Run {
	r := protocol.Run{Session: protocol.SessionID(session), First: protocol.Seq(first), Count: count}
	for i := range count {
		r.Block = protocol.AppendPayload(r.Block, fmt.Appendf(nil, "%0*d", size, first+i))
	}
	return r
}

func shortBallot(b protocol.Ballot) string {
	if b.IsZero() {
		return "none"
	}
	return fmt.Sprintf("%d.%d", b.Round, b.Proposer)
}
