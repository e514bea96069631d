// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"math/rand/v2"
	"testing"
	"time"

	"paxos/protocol"
)

// The sizes in this file are a sixteenth of the defaults, and all times are simulated.
const (
	loadEvery      = 25 * time.Millisecond
	loadValues     = 110 // in each append
	loadValueBytes = 63
	// loadRate is what the load needs of a follower's link, in bytes per second.
	loadRate = 315_000
)

// returningFollower is a cluster under a constant load, one of whose followers has been away.
type returningFollower struct {
	*manualCluster
	leader, follower *manualHost
	values           *rand.ChaCha8
	due              protocol.Time // of the next append
}

// newReturningFollower sets a policy, and stops a follower for a while. The follower then has a link of the given rate.
func newReturningFollower(t *testing.T, policy protocol.Retention, roundTrip time.Duration, rate int) *returningFollower {
	w := newManualCluster(t, 1, 3)
	w.quiet, w.ordered, w.far = true, true, roundTrip/2
	for id := range protocol.NodeID(3) {
		h := w.host(protocol.RoleServer, id+1)
		h.tune = func(o *Options, _ *Env) {
			o.Budgets = Budgets{Votes: maxVoteBytes / 16, Held: maxHeldBytes / 16, Cache: cacheBytes / 16, Fetch: maxFetchWindow / 16}
			o.CheckpointBytes = checkpointBytes / 16
			o.SegmentBytes = segmentBytes / 16
			o.LogBytes = 64 << 20
		}
		h.start()
	}
	w.appendAll(numbered("first", 3))
	r := &returningFollower{manualCluster: w, values: rand.NewChaCha8([32]byte{})}
	r.leader, r.follower = leaders(w.hosts)
	if policy != (protocol.Retention{}) {
		must(t, w.await(r.leader.process.SetRetention(policy)))
	}
	r.follower.crash()
	r.due = w.now
	for range 6 * time.Second / loadEvery {
		r.append()
	}
	r.follower.wire.in = nil
	r.follower.wire.rate = rate
	r.follower.start()
	return r
}

// append appends random values, and runs the cluster until the next ones are due.
func (r *returningFollower) append() {
	values := make([][]byte, loadValues)
	for i := range values {
		values[i] = make([]byte, loadValueBytes)
		_, _ = r.values.Read(values[i]) // never fails
	}
	r.leader.process.Append(values)
	r.due = r.due.Add(loadEvery)
	r.until("the next values are due", func() bool { return r.now >= r.due })
}

// loadUntil continues the load until so returns true, which must happen within limit.
func (r *returningFollower) loadUntil(what string, limit time.Duration, so func() bool) {
	r.t.Helper()
	for end := r.now.Add(limit); !so(); r.append() {
		if r.now > end {
			r.t.Fatalf("not within %v: %s; the follower lacks %d values, and has installed %d checkpoints",
				limit, what, r.lag(), r.follower.figures().CatchUps.Installed)
		}
	}
}

// lag returns how many values the follower lacks.
func (r *returningFollower) lag() int {
	return int(r.leader.process.List().Length()) - int(r.follower.process.List().Length())
}

// spared reports whether the follower has asked the leader for no Accepts.
func (r *returningFollower) spared() bool {
	return r.leader.process.loop.machine.Links.To(r.follower.peer.ID).Last.FarBehind
}

// caughtUp reports whether the follower gets Accepts, and lacks the values of a few appends at most.
func (r *returningFollower) caughtUp() bool { return !r.spared() && r.lag() <= 8*loadValues }

func TestAFollowerCatchesUpUnderLoad(t *testing.T) {
	const narrow = loadRate * 115 / 100
	for _, c := range []struct {
		name      string
		policy    protocol.Retention
		roundTrip time.Duration
		rate      int
		limit     time.Duration
	}{
		{name: "15 % to spare", rate: narrow, limit: 80 * time.Second},
		{name: "15 % to spare and a small policy", policy: protocol.Retention{MaxBytes: 512 << 10}, rate: narrow, limit: 50 * time.Second},
		// Requests alone are as fast as the load here, so the follower needs the Accepts.
		{name: "a long round trip", roundTrip: 140 * time.Millisecond, limit: 15 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReturningFollower(t, c.policy, c.roundTrip, c.rate)
			r.loadUntil("it catches up", c.limit, r.caughtUp)
		})
	}
}

func TestAFollowerThatDoesWithoutAcceptsVotesWhenAMajorityNeedsIt(t *testing.T) {
	for _, victim := range []string{"the leader", "the other follower"} {
		t.Run(victim, func(t *testing.T) {
			r := newReturningFollower(t, protocol.Retention{MaxBytes: 256 << 10}, 0, loadRate*115/100)
			r.loadUntil("it closes the last of its gap without Accepts", time.Minute, func() bool { return r.spared() && r.lag() < 20*loadValues })
			var survivor *manualHost
			for _, h := range r.hosts {
				switch {
				case h == r.follower:
				case (h == r.leader) == (victim == "the leader"):
					h.crash()
				default:
					survivor = h
				}
			}
			began := r.now
			must(t, r.await(survivor.process.Append(payloads("after"))))
			if took := r.now.Sub(began); took > 2*time.Second {
				t.Errorf("an append took %v", took)
			}
		})
	}
}
