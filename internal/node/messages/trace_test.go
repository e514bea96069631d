package messages

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/control"
	"paxos/internal/sys/logger"
	"paxos/internal/transport"
	"paxos/protocol"
)

// mirror is a transport that receives what it has last sent, and allocates nothing.
type mirror struct {
	transport.Transport
	last []transport.Datagram
}

func (m *mirror) Send(out []transport.Datagram) { m.last = append(m.last[:0], out...) }

func (m *mirror) Receive(into []transport.Datagram) ([]transport.Datagram, error) {
	return append(into, m.last...), nil
}

// passing returns a function that passes a message from proposer 1 to acceptor 2.
func passing(t *testing.T, log hclog.Logger, m protocol.Message) func() {
	net := new(mirror)
	out := &Outbox{Transport: net, Cluster: 7, Self: protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 1}, Log: log}
	in := NewInbox(net, 7, protocol.Peer{Role: protocol.RoleAcceptor, ID: 2})
	in.Log = log
	sends := []protocol.Send{{To: protocol.GroupAcceptors, Msg: m}}
	return func() {
		out.Send(sends)
		if got, err := in.Receive(); err != nil || len(got) != 1 {
			t.Fatalf("%s: %d messages arrived: %v", m.Type(), len(got), err)
		}
	}
}

func TestEachMessageHasALineWithoutItsPayloads(t *testing.T) {
	secret, ballot := []byte("secret"), protocol.Ballot{Round: 3, Proposer: 1, Incarnation: 1}
	nonce := protocol.Nonce{'s', 'e', 'c', 'r', 'e', 't'}
	run := protocol.Run{Session: 4, First: 5, Count: 2, Block: protocol.AppendPayload(protocol.AppendPayload(nil, secret), secret)}
	value := protocol.Value(nil).AppendRun(run)
	for want, m := range map[string]protocol.Message{
		`prepare: peer=%s ballot=3.1.0001 from=9`:                                               &protocol.Prepare{Ballot: ballot, From: 9},
		`promise: peer=%s ballot=3.1.0001 from=9 votes="[9@3.1.0001=[session 4 commands 5-6]]"`: &protocol.Promise{Ballot: ballot, From: 9, Votes: []protocol.Vote{{Ballot: ballot, Instance: 9, Value: value}}},
		`accept: peer=%s ballot=3.1.0001 instance=9 value="[session 4 commands 5-6]"`:           &protocol.Accept{Ballot: ballot, Instance: 9, Value: value},
		`accept: peer=%s ballot=3.1.0001 instance=9 value="[open (hidden)]"`:                    &protocol.Accept{Ballot: ballot, Instance: 9, Value: protocol.Value(nil).AppendOpen(nonce)},
		`accept: peer=%s ballot=3.1.0001 instance=9 value=no-op`:                                &protocol.Accept{Ballot: ballot, Instance: 9},
		`decided: peer=%s applied=9 decisions="[9=[session 4 commands 5-6]]"`:                   &protocol.Decided{Applied: 9, Decisions: []protocol.Decision{{Instance: 9, Value: value}}},
		`submit: peer=%s run="session 4 commands 5-6"`:                                          &protocol.Submit{Run: run},
		`opened: peer=%s nonce="(hidden)" session=4`:                                            &protocol.Opened{Nonce: nonce, Session: 4},
		`piece: peer=%s kind=2 total=6 data="6 bytes"`:                                          &protocol.Piece{Kind: protocol.BlobChunk, Total: 6, Data: secret},
		`ping: peer=%s token="(hidden)"`:                                                        &protocol.Ping{Token: 77},
		`RollCall: peer=%s`:                                                                     control.RollCall{}.Encode(),
	} {
		var log strings.Builder
		passing(t, hclog.New(&hclog.LoggerOptions{Level: hclog.Trace, Output: &log, DisableTime: true}), m)()
		want = "[TRACE] sent " + fmt.Sprintf(want, "acceptors") + "\n[TRACE] received " + fmt.Sprintf(want, "proposer-1") + "\n"
		if log.String() != want {
			t.Errorf("got\n%swant\n%s", &log, want)
		}
	}
}

func TestALogAboveTraceCostsAMessageNoAllocation(t *testing.T) {
	var text strings.Builder
	m := &protocol.Accept{Ballot: protocol.Ballot{Round: 3, Proposer: 1}, Instance: 1000}
	options := hclog.LoggerOptions{Level: hclog.Debug, Output: &text}
	_, program := logger.NewOutput(options)
	want := testing.AllocsPerRun(100, passing(t, nil, m))
	for name, log := range map[string]hclog.Logger{
		"none":      logger.Choose(nil, nil),
		"program":   program,
		"hclog":     hclog.New(&options),
		"intercept": hclog.NewInterceptLogger(&options),
		"slog":      logger.Choose(nil, slog.New(slog.NewTextHandler(&text, &slog.HandlerOptions{Level: slog.LevelDebug}))),
	} {
		queued, owner := logger.Queued(log)
		if got := testing.AllocsPerRun(100, passing(t, queued.Named("server-1"), m)); got != want {
			t.Errorf("%s: %v allocations, want %v as without a log", name, got, want)
		}
		owner.Close()
	}
}
