package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"paxos/internal/lab/fault"
	"paxos/protocol"
)

// With features.limp, list servers or proposers become slow and stay so. If only the leader does, the others must
// soon have their normal latency again. If all do, a hand-over gains nothing, and must not happen.

const (
	// limpLimit is how long a slow leader may delay the healthy servers.
	limpLimit = 10 * time.Second
	// A starved process is stopped for starvedFor of each starvedEvery.
	starvedFor   = 200 * time.Millisecond
	starvedEvery = 250 * time.Millisecond
)

// limp slows down the leader or all servers, and checks the reaction.
func (s *steadyRun) limp() {
	f := Fault{At: faultAt, Until: horizon}
	if s.rng.IntN(2) == 0 {
		s.limping = s.leader()
		f.Kind = pick(s.rng, fault.Bandwidth, fault.Pause)
	} else {
		s.equallySlow = true
		f.Kind = pick(s.rng, fault.Bandwidth, fault.Bandwidth, fault.Pause, fault.SlowDisk)
	}
	if !s.w.plan.servers {
		f.Kind = fault.Bandwidth // a multicast proposer measures nothing else
	}
	s.w.nemesis.injectOnly(f, breaker{begin: s.slowDown})
	s.runUntil(faultAt)
	if s.equallySlow {
		s.runUntil(faultAt + limpLimit + normalFor)
		return
	}
	since := fmt.Sprintf("the leader %v began to limp (%s)", s.limping, f.Kind)
	s.awaitNormal(since, func() time.Duration { return limpLimit })
}

// slowDown is the breaker of the fault.
func (s *steadyRun) slowDown(w *world, f *Fault, r *rand.Rand, _ *host) func() {
	slow := w.hosts
	need := s.needs[protocol.RoleServer].up
	if !w.plan.servers {
		slow = w.roles(protocol.RoleProposer)
		need = s.needs[protocol.RoleAcceptor].down // a leader multicasts each value once
	}
	if !s.equallySlow {
		slow = []*host{s.limping}
	}
	percent := pick(r, 30, 50, 75)
	rate := need * percent / 100
	queueBytes := drawQueue(r)
	var what string
	for _, h := range slow {
		switch f.Kind {
		case fault.Bandwidth:
			what = fmt.Sprintf("limited to %d%% of the bandwidth that a leader needs", percent)
			h.end.uplink.narrow(rate, queueBytes)
			if w.plan.servers { // a queue at each proposer's downlink would make their equality too easy to see
				h.end.downlink.narrow(rate, queueBytes)
			}
		case fault.Pause:
			what = fmt.Sprintf("stopped for %v of each %v", starvedFor, starvedEvery)
			h.starve()
		case fault.SlowDisk:
			what = "slowed down by syncs of 100 to 200 ms"
			h.slow = int(100 * time.Millisecond / w.plan.fsync)
		}
	}
	w.done(f, fmt.Sprint(slow), what)
	return func() {
		for _, h := range slow {
			h.slow = 1
		}
	}
}

// starve pauses the machine periodically, until all faults end.
func (h *host) starve() {
	if !h.w.healed {
		h.paused = h.w.now + starvedFor
		h.w.later(starvedEvery, h.starve)
	}
}

// checkHandOver fails if a message hands the leadership over although no server is faster.
func (s *steadyRun) checkHandOver(h *host, m protocol.Message) {
	if _, transfers := m.(*protocol.TransferLeadership); transfers && s.equallySlow && !s.w.healed {
		s.w.fail(checkHealth, "%v hands the leadership over, although all servers are equally slow", h)
	}
}
