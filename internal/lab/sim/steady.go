package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/protocol"
)

// A steady run checks latency. It has a constant load (workloadsteady.go) and at
// most one fault, which either passes (hiccup.go) or stays (limp.go).

// The phases of a steady run.
const (
	loadAt    = 2 * time.Second // a leader is elected, and the load begins
	measureAt = 3 * time.Second // the traffic of each link is measured from here
	narrowAt  = 4 * time.Second // to here
	faultAt   = 5 * time.Second
)

const (
	// normalLatency is the limit for a healthy cluster. It covers the slowest syncs and a heartbeat interval.
	normalLatency = 150 * time.Millisecond
	// normalFor is how long the latency must stay normal for the cluster to count as recovered.
	normalFor = 3 * time.Second
)

// steadyRun is the state of a steady run.
type steadyRun struct {
	w     *world
	rng   *rand.Rand
	load  []*steadyLoad
	needs map[protocol.Role]traffic // per second: the most that any host with the role needs

	limping     *host // its latency is not checked; nil: none
	equallySlow bool  // all servers limp, so none may hand over
}

// traffic is a number of bytes in each direction of a link.
type traffic struct{ up, down int }

// steady reports whether the features are those of a steady run.
func (f features) steady() bool { return f.hiccup || f.limp }

// drawSteady turns a plan into that of a steady run, if the shape or the seed selects one.
func (p *plan) drawSteady(r *rand.Rand, o *Options) {
	lot := r.IntN(64)
	switch {
	case o.Machine != nil:
		return
	case o.Shape == ShapeHiccup, o.Shape == "" && lot < 3:
		p.features = features{hiccup: true, servers: r.IntN(3) > 0, trims: r.IntN(6) == 0}
	case o.Shape == ShapeLimp, o.Shape == "" && lot == 3:
		p.features = features{limp: true, servers: r.IntN(4) > 0}
	default:
		return
	}
	voters := pick(r, 3, 3, 5)
	*p = plan{
		features:        p.features,
		cluster:         p.cluster,
		acceptors:       voters,
		proposers:       2,
		learners:        1,
		clients:         voters,
		datagram:        pick(r, 1472, 7680),
		buffer:          4 << 20,
		queue:           8 << 20,
		checkpointBytes: pick(r, 32<<10, 64<<10),
		segmentBytes:    128 << 10,
		logBytes:        1 << 30,
		latency:         p.latency,
		jitter:          p.jitter,
		fsync:           between(r, 100*time.Microsecond, time.Millisecond),
	}
	if p.servers {
		p.datagram = 8192
	}
	if p.trims { // neither the cache nor the log may cover a long absence
		p.images.cache = 128 << 10
		p.logBytes = 2 * p.segmentBytes
	}
}

// run takes the place of the phase with random faults.
func (s *steadyRun) run() {
	s.runUntil(loadAt)
	if s.w.plan.trims {
		s.limitList()
	}
	s.runUntil(measureAt)
	s.measureNeeds()
	if s.w.plan.hiccup {
		s.hiccup()
	} else {
		s.limp()
	}
	for _, h := range s.w.hosts {
		h.end.widen()
	}
}

func (s *steadyRun) runUntil(t time.Duration) {
	for s.w.now < t {
		s.w.step()
	}
}

// measureNeeds measures the traffic until narrowAt. It keeps the maximum
// of each role, so that a link stays wide enough if its host becomes the leader.
func (s *steadyRun) measureNeeds() {
	for _, h := range s.w.hosts {
		h.end.uplink.offered = 0
		h.end.downlink.offered = 0
	}
	s.runUntil(narrowAt)
	const seconds = int((narrowAt - measureAt) / time.Second)
	s.needs = map[protocol.Role]traffic{}
	for _, h := range s.w.hosts {
		need := s.needs[h.peer.Role]
		need.down = max(need.down, h.end.downlink.offered/seconds)
		// An acceptor sends little, until a new leader or a peer asks for the values that it has received.
		need.up = max(need.up, h.end.uplink.offered/seconds, need.down)
		s.needs[h.peer.Role] = need
	}
}

// leader returns the leader before the fault.
func (s *steadyRun) leader() *host {
	i := slices.IndexFunc(s.w.hosts, func(h *host) bool { return h.leads })
	if i < 0 {
		s.w.fail(checkLiveness, "there is no leader, although there was no fault")
	}
	return s.w.hosts[i]
}

// awaitNormal runs until the latency has been normal for normalFor. It fails if
// the latency is high later than allowed. since names the present moment for that message.
func (s *steadyRun) awaitNormal(since string, allowed func() time.Duration) {
	w := s.w
	begun := w.now
	for highAt := begun; w.now < highAt+normalFor; {
		s.runUntil(w.now + callEvery)
		late := s.late()
		if late == "" {
			continue
		}
		highAt = w.now
		if w.now-begun > allowed() {
			w.fail(checkLatency, "%s, %v after %s; %v should suffice", late, (w.now - begun).Round(time.Millisecond), since, allowed().Round(time.Millisecond))
		}
	}
}

// late describes a client or host that has waited for longer than normalLatency, "" if there is none.
func (s *steadyRun) late() string {
	w := s.w
	for i, l := range s.load {
		if s.limping == w.hosts[i] {
			continue
		}
		if waited := l.waited(w.now); waited > normalLatency {
			return fmt.Sprintf("client %d has waited for %v", i+1, waited.Round(time.Millisecond))
		}
	}
	for _, h := range w.hosts {
		if lag := w.checker.lag(h); h != s.limping && lag > normalLatency {
			return fmt.Sprintf("%v is %v behind", h, lag.Round(time.Millisecond))
		}
	}
	return ""
}
