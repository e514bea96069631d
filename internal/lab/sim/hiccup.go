package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/internal/lab/fault"
	"paxos/protocol"
)

// With features.hiccup, links have little capacity to spare, and one fault comes and goes.
// The latency must return to normal in a time that follows from the backlog.

const (
	// A recovery may take backlogMultiple times as long as the backlog needs, plus recoveryAllowance.
	backlogMultiple   = 2
	recoveryAllowance = 2 * time.Second
	// electionMax is the default of node.Timing.ElectionMax.
	electionMax = 800 * time.Millisecond

	// With features.trims, the list retains retainedEntries, and a process misses twice as many.
	retainedEntries = 2 * chunkEntries
	longAbsence     = 2 * retainedEntries * callEvery / shortValues
)

// hiccup narrows links, injects the fault, and waits for the recovery.
func (s *steadyRun) hiccup() {
	w := s.w
	leader := s.leader()
	others := slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h == leader })
	follower := pick(s.rng, others...)
	narrow := pick(s.rng, []*host{leader}, []*host{follower}, w.hosts)
	percent := pick(s.rng, 125, 125, 150, 200, 300, 500)
	queueBytes := drawQueue(s.rng)
	for _, h := range narrow {
		need := s.needs[h.peer.Role]
		h.end.uplink.narrow(need.up*percent/100, queueBytes)
		h.end.downlink.narrow(need.down*percent/100, queueBytes)
	}
	links := fmt.Sprintf("links of %d%% of the need at %v", percent, narrow)
	w.note("%s", links)

	f := s.drawHiccup()
	b := scheduled[f.Kind]
	if f.Kind == fault.Loss {
		b = breaker{begin: breakLoss}
	}
	w.nemesis.target = pick(s.rng, leader, follower, pick(s.rng, narrow...))
	if !w.nemesis.injectOnly(f, b) {
		// The step in the round trip, when the links became narrow, remains as a disturbance.
		f = Fault{Kind: NoFaults, At: faultAt, Until: faultAt}
	}
	elections := w.tally.elections
	s.runUntil(f.Until)
	lasted := f.Until - f.At
	since := fmt.Sprintf("a fault (%s, %v) with %s", f.Kind, lasted.Round(time.Millisecond), links)
	s.awaitNormal(since, func() time.Duration {
		// The backlog is measured in the time that the load takes to produce it.
		backlog := lasted + redialDelay
		if w.tally.elections > elections { // only one counts, because congestion must not cause more
			backlog += w.plan.electionBacklog()
		}
		return recoveryAllowance + backlogMultiple*backlog*100/time.Duration(percent-100)
	})
}

// drawQueue draws how many bytes of datagrams a narrow link holds.
func drawQueue(r *rand.Rand) int { return pick(r, 16<<10, 64<<10, 1<<20) }

// electionBacklog returns the backlog that an election adds. The load continues
// meanwhile. Each voter then reports the values above its checkpoint, and the new leader proposes them again.
func (p *plan) electionBacklog() time.Duration {
	aboveCheckpoint := time.Duration(p.checkpointBytes/callBytes) * callEvery
	return electionMax + time.Duration(p.acceptors+1)*aboveCheckpoint
}

// drawHiccup draws the kind and the times of the fault.
func (s *steadyRun) drawHiccup() Fault {
	kind := pick(s.rng, fault.Partition, fault.Partition, fault.OneWay, fault.Pause, fault.Reset, fault.Restart, fault.SlowDisk, fault.Loss)
	lasts := between(s.rng, 200*time.Millisecond, 3*time.Second)
	switch {
	case s.w.plan.trims:
		kind = fault.Restart
		lasts = longAbsence
	case kind == fault.Reset && s.w.plan.servers:
		lasts = 0
	case kind == fault.Reset: // the roles have no connections
		kind = fault.Loss
	}
	return Fault{Kind: kind, At: faultAt, Until: faultAt + lasts}
}

// breakLoss makes all links lose packets.
func breakLoss(w *world, f *Fault, r *rand.Rand, _ *host) func() {
	percent := pick(r, 2, 10, 30)
	w.plan.rates.loss = float64(percent) / 100
	w.done(f, "all", fmt.Sprintf("lose %d%% of their packets", percent))
	return func() { w.plan.rates.loss = 0 }
}

// limitList sets the retention policy.
func (s *steadyRun) limitList() {
	via := s.w.hosts[0]
	if !s.w.plan.servers {
		via = s.w.newObserver()
	}
	s.w.setRetention(via, protocol.Retention{MaxEntries: retainedEntries})
}
