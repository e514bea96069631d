package submit

import (
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/core/fetch"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/node/machine"
	"paxos/learner"
	"paxos/list"
	"paxos/protocol"
)

func TestALoadWithoutAPhaseAsksForNoTurn(t *testing.T) {
	l := NewRunner(&Load{Phases: make(chan Phase)}, nil, nil)
	l.Step(1)
	if at := l.Deadline(); at != 0 || l.closed {
		t.Errorf("a turn is due at %d, finished: %t", at, l.closed)
	}
}

// The load's session may have expired, or the list may have no majority for any length of time.
func TestAPhaseEndsThoughItsLastCommandsAreNotAcknowledged(t *testing.T) {
	phases, told := make(chan Phase, 1), 0
	quorum, err := protocol.QuorumOf(1)
	ensure.NoError(t, err)
	bindings := new(protocol.StoreBindings)
	m := machine.New(machine.Parts{ // without a proposer, so nothing is acknowledged
		List: list.New(list.Options{}), Pins: bindings,
		Learner: learner.New(learner.Config{Quorum: quorum, Pins: bindings}, 0, nil), Fetcher: fetch.NewFetcher(fetch.FetcherConfig{}),
	})
	l := NewRunner(&Load{Phases: phases, Payload: func(n int) []byte { return make([]byte, n) }}, client.New(client.Config{SubmitBytes: 1000}), m)
	phases <- Phase{InFlight: 5, PayloadBytes: 10, Duration: time.Second, Done: func(r LoadReport) { told++ }}
	now := protocol.Time(1)
	l.Step(now)
	if l.part = loadCounting; l.offered != 5 {
		t.Fatalf("%d commands in flight, want 5", l.offered)
	}
	for range 100 { // turns of the loop, when they are due
		if told > 0 {
			break
		}
		now = max(now+1, l.Deadline())
		l.Step(now)
	}
	if ended := protocol.Time(1).Add(time.Second + loadEndTimeout); told != 1 || now < ended {
		t.Errorf("at %d: %d reports of the phase, want one at %d", now, told, ended)
	}
}

func TestALoadOffersBillionsOfCommandsOn32Bits(t *testing.T) {
	l := NewRunner(&Load{Payload: func(int) []byte { return nil }}, client.New(client.Config{}), nil)
	l.offered, l.acked, l.phase.InFlight = 1<<31, 1<<31, 1
	if l.offer(7); l.started[1] != 7 {
		t.Errorf("the command started at %d, want 7", l.started[1])
	}
}
