package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/transport/memory"
	"paxos/protocol"
)

func TestAClientReportsOnlyTheFirstTransmissionOfAValue(t *testing.T) {
	var events []string
	r, err := openClient(ClientOptions{
		Self:      protocol.Peer{Role: protocol.RoleClient, ID: 1},
		Acceptors: 3,
		Window:    1,
		Transport: memory.NewNetwork(1).Join(protocol.GroupClients),
		Log:       hclog.NewNullLogger(),
		Sent:      func(total uint64) { events = append(events, fmt.Sprint("sent ", total)) },
	})
	must(t, err)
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
		must(t, err)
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
	r, err := openClient(ClientOptions{
		Self:      protocol.Peer{Role: protocol.RoleClient, ID: 1},
		Acceptors: 3,
		Window:    1,
		SubmitFor: time.Hour,
		Transport: memory.NewNetwork(1).Join(protocol.GroupClients),
		Log:       hclog.NewNullLogger(),
	})
	must(t, err)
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
