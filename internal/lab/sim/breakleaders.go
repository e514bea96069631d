package sim

import (
	"math/rand/v2"
	"time"
)

// breakLeaders cuts off each new leader soon after its election, together with a minority of the voters, and
// lets the previous one back in. Each leaves undecided votes, so later leaders combine the values of several ballots.
func breakLeaders(w *world, f *Fault, r *rand.Rand, _ *host) func() {
	if w.onElected != nil {
		return nil
	}
	w.done(f, "each leader", "is cut off soon after its election")
	ended, heal := false, func() {}
	w.onElected = func(leader *host) {
		w.later(between(r, w.plan.latency+w.plan.fsync, 500*time.Millisecond), func() {
			if !ended {
				w.count("leaders cut off", 1)
				heal()
				heal = w.network.cutOff(w.minorityAround(leader, r))
			}
		})
	}
	if leader := w.victim(r, func(h *host) bool { return h.up() && h.leads }); leader != nil {
		w.onElected(leader)
	}
	return func() {
		ended = true
		w.onElected = nil
		heal()
	}
}

// minorityAround returns a cut between a leader with a largest minority and the other hosts. Clients reach both sides.
func (w *world) minorityAround(leader *host, r *rand.Rand) *cut {
	voters := w.members().Voters
	size := (len(voters) - 1) / 2
	if !leader.voter() {
		size++
	}
	minority := []*host{leader}
	for _, i := range r.Perm(len(voters)) {
		if h := w.hostOf(voters[i].ID); h != leader && len(minority) < size {
			minority = append(minority, h)
		}
	}
	return &cut{hostsOnly: true, side: oneSide(minority...)}
}
