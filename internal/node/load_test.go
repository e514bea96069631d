package node

import (
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/core/fetch"
	"paxos/internal/node/machine"
	"paxos/learner"
	"paxos/list"
	"paxos/protocol"
)

// loaded is a proposer that generates load in phases.
type loaded struct {
	*role
	phases chan Phase
	taken  atomic.Uint64 // payloads
}

func startLoaded(c *testCluster) *loaded {
	l := &loaded{phases: make(chan Phase, 1)}
	c.tune = func(o *Options) {
		if o.Self.Role == protocol.RoleProposer {
			o.Load = &Load{Phases: l.phases, Payload: func(n int) []byte {
				l.taken.Add(1)
				return make([]byte, n)
			}}
		}
	}
	l.role = c.start(protocol.RoleProposer, 1)
	return l
}

// begin starts a phase.
func (l *loaded) begin(p Phase) <-chan LoadReport {
	done := make(chan LoadReport, 1)
	p.Done = func(r LoadReport) { done <- r }
	l.phases <- p
	l.wake()
	return done
}

func awaitReport(t *testing.T, done <-chan LoadReport) LoadReport {
	t.Helper()
	select {
	case r := <-done:
		return r
	case <-time.After(testTimeout):
		t.Fatalf("a phase did not end within %v", testTimeout)
		return LoadReport{}
	}
}

func TestALoadTakesPhasesAsTheyComeAndEndsAfterTheLast(t *testing.T) {
	c := newTestCluster(t, 3)
	others := c.startAll(3, 0, 1)
	l := startLoaded(c)
	all := uint64(0)
	for _, p := range []Phase{{InFlight: 7, PayloadBytes: 16, Commands: 500}, {InFlight: 1, PayloadBytes: 1, Commands: 3}, {InFlight: protocol.SessionWindow, PayloadBytes: 64, Warmup: 5 * time.Millisecond, Duration: 20 * time.Millisecond}} {
		r := awaitReport(t, l.begin(p))
		all += r.All
		if r.Acked < p.Commands || r.Elapsed < p.Duration || r.All < r.Acked || r.Latency.Count() != r.Acked {
			t.Errorf("%+v: %d acknowledged in %v, %d in total, %d latencies", p, r.Acked, r.Elapsed, r.All, r.Latency.Count())
		}
		if taken := l.taken.Load(); taken != all {
			t.Errorf("%+v: ended with %d payloads generated and %d acknowledged", p, taken, all)
		}
	}
	close(l.phases)
	l.wake()
	must(t, <-l.done)
	others[3].output.wait(t, int(all))
	for _, r := range others {
		r.stop()
	}
	if n := len(others[3].output.copy()); n != int(all) {
		t.Errorf("%d values are in the list, %d were acknowledged", n, all)
	}
}

func TestALoadHasNoMoreInFlightThanAsked(t *testing.T) {
	c := newTestCluster(t, 3)
	l := startLoaded(c) // without acceptors, nothing is acknowledged
	done := l.begin(Phase{InFlight: 5, PayloadBytes: 10, Commands: 20})
	for deadline := time.Now().Add(testTimeout); l.taken.Load() < 5 && time.Now().Before(deadline); {
		time.Sleep(time.Millisecond)
	}
	if n := l.taken.Load(); n != 5 {
		t.Errorf("%d payloads in flight, want 5", n)
	}
	c.startAll(3, 0, 0)
	if r := awaitReport(t, done); r.Acked < 20 {
		t.Errorf("%d acknowledged, want 20", r.Acked)
	}
}

func TestALoadWithoutAPhaseAsksForNoTurn(t *testing.T) {
	l := newLoad(&Load{Phases: make(chan Phase)}, nil, nil)
	l.step(1)
	if at := l.deadline(); at != 0 || l.closed {
		t.Errorf("a turn is due at %d, finished: %t", at, l.closed)
	}
}

// The load's session may have expired, or the list may have no majority for any length of time.
func TestAPhaseEndsThoughItsLastCommandsAreNotAcknowledged(t *testing.T) {
	phases, told := make(chan Phase, 1), 0
	quorum, err := protocol.QuorumOf(1)
	must(t, err)
	bindings := new(protocol.StoreBindings)
	m := machine.New(machine.Parts{ // without a proposer, so nothing is acknowledged
		List: list.New(list.Options{}), Pins: bindings,
		Learner: learner.New(learner.Config{Quorum: quorum, Pins: bindings}, 0, nil), Fetcher: fetch.NewFetcher(fetch.FetcherConfig{}),
	})
	l := newLoad(&Load{Phases: phases, Payload: func(n int) []byte { return make([]byte, n) }}, client.New(client.Config{SubmitBytes: 1000}), m)
	phases <- Phase{InFlight: 5, PayloadBytes: 10, Duration: time.Second, Done: func(r LoadReport) { told++ }}
	now := protocol.Time(1)
	l.step(now)
	if l.part = loadCounting; l.offered != 5 {
		t.Fatalf("%d commands in flight, want 5", l.offered)
	}
	for range 100 { // turns of the loop, when they are due
		if told > 0 {
			break
		}
		now = max(now+1, l.deadline())
		l.step(now)
	}
	if ended := protocol.Time(1).Add(time.Second + loadEndTimeout); told != 1 || now < ended {
		t.Errorf("at %d: %d reports of the phase, want one at %d", now, told, ended)
	}
}

func TestALoadOffersBillionsOfCommandsOn32Bits(t *testing.T) {
	l := newLoad(&Load{Payload: func(int) []byte { return nil }}, client.New(client.Config{}), nil)
	l.offered, l.acked, l.phase.InFlight = 1<<31, 1<<31, 1
	if l.offer(7); l.started[1] != 7 {
		t.Errorf("the command started at %d, want 7", l.started[1])
	}
}
