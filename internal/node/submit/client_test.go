package submit

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/transport"
	"paxos/internal/transport/memory"
	"paxos/protocol"
)

func TestAClientReportsOnlyTheFirstTransmissionOfAValue(t *testing.T) {
	var events []string
	r, err := openClient(Options{
		Self:      protocol.Peer{Role: protocol.RoleClient, ID: 1},
		Acceptors: 3,
		Window:    1,
		Transport: memory.NewNetwork(1).Join(protocol.GroupClients),
		Log:       hclog.NewNullLogger(),
		Sent:      func(total uint64) { events = append(events, fmt.Sprint("sent ", total)) },
	})
	ensure.NoError(t, err)
	defer r.Transport.Close()
	opened := &protocol.Opened{Session: 1}
	r.out.Watch = func(s protocol.Send) {
		if s.Msg.Type() != protocol.TypePing {
			events = append(events, s.Msg.Type().String())
		}
		if open, ok := s.Msg.(*protocol.Open); ok {
			opened.Nonce = open.Nonce
		}
	}
	turn := func(when string, want ...string) {
		t.Helper()
		events = nil
		_, err := r.turn()
		ensure.NoError(t, err)
		if got := slices.Compact(events); !slices.Equal(got, want) { // a slow machine retransmits within a turn
			t.Errorf("%s: %q, want %q", when, got, want)
		}
	}

	r.source.put([]byte("a"), nil)
	r.source.put([]byte("b"), nil)
	turn("without a session", "open")
	r.core.Step(r.now(), protocol.Sender{}, opened, &r.sends)
	turn("with a session", "sent 1", "submit")
	r.began = r.began.Add(-time.Hour)
	turn("after a timeout", "submit")
	r.core.Step(r.now(), protocol.Sender{}, &protocol.Acks{Acks: []protocol.Ack{{Session: 1, Through: 1}}}, &r.sends)
	turn("after the acknowledgement", "sent 2", "submit")
}

func TestAClientDropsWhatItHasReadAheadAfterSubmitFor(t *testing.T) {
	r, err := openClient(Options{
		Self:      protocol.Peer{Role: protocol.RoleClient, ID: 1},
		Acceptors: 3,
		Window:    1,
		SubmitFor: time.Hour,
		Transport: memory.NewNetwork(1).Join(protocol.GroupClients),
		Log:       hclog.NewNullLogger(),
	})
	ensure.NoError(t, err)
	defer r.Transport.Close()
	opened := &protocol.Opened{Session: 1}
	r.out.Watch = func(s protocol.Send) {
		if open, ok := s.Msg.(*protocol.Open); ok {
			opened.Nonce = open.Nonce
		}
	}
	turn := func(when string, want bool) {
		t.Helper()
		if done, err := r.turn(); done != want || err != nil || r.offered != 1 {
			t.Fatalf("%s: done: %t, %v, with %d values submitted; want %t with 1", when, done, err, r.offered, want)
		}
	}
	if at, ok := r.deadline(); !ok || at.Sub(0) > time.Hour {
		t.Errorf("without input, the next turn is at %v, %t", at, ok)
	}

	r.source.put([]byte("a"), nil)
	r.source.put([]byte("b"), nil)
	turn("without a session", false)
	r.core.Step(r.now(), protocol.Sender{}, opened, &r.sends)
	turn("with a session", false)
	r.began = r.began.Add(-time.Hour)
	turn("with a value in flight", false)
	r.core.Step(r.now(), protocol.Sender{}, &protocol.Acks{Acks: []protocol.Ack{{Session: 1, Through: 1}}}, &r.sends)
	turn("after its acknowledgement", true)
}

func TestAClientThatHearsOnlyOtherClustersReportsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const own, other = 1, 2
		net := memory.NewNetwork(1)
		var log strings.Builder
		o := Options{
			Self: protocol.Peer{Role: protocol.RoleClient, ID: 1}, Cluster: own, Acceptors: 1,
			Transport: net.Join(protocol.GroupClients), Log: hclog.New(&hclog.LoggerOptions{Output: &log}),
			Next: func() ([]byte, error) { return []byte("x"), nil }, Window: 1,
		}
		from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 1}
		data := protocol.AppendMessage(nil, other, from, &protocol.PreVote{Round: 1})
		net.Join().Send([]transport.Datagram{{Group: protocol.GroupClients, Data: data}})
		ctx, cancel := context.WithTimeout(t.Context(), 2*diagnoseEvery)
		defer cancel()
		if _, err := Run(ctx, o); err == nil || !strings.Contains(log.String(), "received only datagrams of other clusters") {
			t.Errorf("error %v, log:\n%s", err, &log)
		}
	})
}

// The timer measures one value at a time, always the last one offered.
func TestTheAckTimerTakesTheTimeOfOneValueAtATime(t *testing.T) {
	timer := newAckTimer()
	at := func(ms int, offered, acked uint64) {
		timer.observe(protocol.Time(0).Add(time.Duration(ms)*time.Millisecond), offered, acked)
	}
	at(0, 0, 0)
	at(10, 5, 0)
	at(20, 9, 4)
	at(25, 9, 9) // the fifth, after 15 ms
	at(40, 10, 9)
	at(45, 12, 10) // the tenth, after 5 ms
	at(90, 12, 12) // the twelfth, after 45 ms
	if got := timer.took.Counts(); got.Count != 3 || time.Duration(got.Sum) != 65*time.Millisecond {
		t.Errorf("%d values in %v", got.Count, time.Duration(got.Sum))
	}
}
