package node

import (
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/node/submit"
	"paxos/protocol"
)

// loaded is a proposer that generates load in phases.
type loaded struct {
	*role
	phases chan submit.Phase
	taken  atomic.Uint64 // payloads
}

func startLoaded(c *testCluster) *loaded {
	l := &loaded{phases: make(chan submit.Phase, 1)}
	c.tune = func(o *Options) {
		if o.Self.Role == protocol.RoleProposer {
			o.Load = &submit.Load{Phases: l.phases, Payload: func(n int) []byte {
				l.taken.Add(1)
				return make([]byte, n)
			}}
		}
	}
	l.role = c.start(protocol.RoleProposer, 1)
	return l
}

// begin starts a phase.
func (l *loaded) begin(p submit.Phase) <-chan submit.LoadReport {
	done := make(chan submit.LoadReport, 1)
	p.Done = func(r submit.LoadReport) { done <- r }
	l.phases <- p
	l.wake()
	return done
}

func awaitReport(t *testing.T, done <-chan submit.LoadReport) submit.LoadReport {
	t.Helper()
	select {
	case r := <-done:
		return r
	case <-time.After(testTimeout):
		t.Fatalf("a phase did not end within %v", testTimeout)
		return submit.LoadReport{}
	}
}

func TestALoadTakesPhasesAsTheyComeAndEndsAfterTheLast(t *testing.T) {
	c := newTestCluster(t, 3)
	others := c.startAll(3, 0, 1)
	l := startLoaded(c)
	all := uint64(0)
	for _, p := range []submit.Phase{{InFlight: 7, PayloadBytes: 16, Commands: 500}, {InFlight: 1, PayloadBytes: 1, Commands: 3}, {InFlight: protocol.SessionWindow, PayloadBytes: 64, Warmup: 5 * time.Millisecond, Duration: 20 * time.Millisecond}} {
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
	done := l.begin(submit.Phase{InFlight: 5, PayloadBytes: 10, Commands: 20})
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
