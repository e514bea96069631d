package sim

import (
	"fmt"
	"slices"
	"time"

	"paxos/protocol"
)

// The members with features.kinds: two or three full servers, which soon get a witness, and others that are
// added as learners and promoted later. Further members come and go as faults.

// kindsEvery is the interval at which the operator considers such a change.
const kindsEvery = 100 * time.Millisecond

// changeKinds adds a witness if there is none, and otherwise, from time to time, adds or promotes a learner.
func (w *world) changeKinds() {
	if w.healed {
		return
	}
	w.later(kindsEvery, w.changeKinds)
	o, m, r := &w.operator, w.members(), w.random("kinds", uint64(w.events))
	if o.busy() || w.impostors != nil || m.Changing() || len(m.Voters) == 0 {
		return
	}
	x := &memberChange{add: true, id: m.Next, address: fmt.Sprintf("kinds-%d", w.events)}
	learner := slices.IndexFunc(m.Learners, func(x protocol.Member) bool { return x.Kind == protocol.KindLearner })
	switch {
	case m.Witness() == 0:
		x.kind = protocol.KindWitness
	case learner >= 0 && r.IntN(5) == 0:
		x = &memberChange{promote: true, id: m.Learners[learner].ID}
	case learner < 0 && len(m.Voters) < mostMembers/2 && r.IntN(20) == 0:
		x.kind = protocol.KindLearner
	default:
		return
	}
	o.change, o.rng = x, r
	o.poll()
}

// hasSpare reports whether the store of a host may be lost as far as the witness is concerned: what
// the witness may have forgotten must be in the checkpoint of another full member.
func (w *world) hasSpare(h *host) bool {
	if w.members().Witness() == 0 || h.witness {
		return true
	}
	return slices.ContainsFunc(w.members().Voters, func(v protocol.Member) bool {
		x := w.hostOf(v.ID)
		return x != nil && x != h && !x.witness && !x.lacksStore() && w.checker.stateOf(x).checkpoint >= w.checker.stateOf(h).checkpoint
	})
}

// checkWitness checks that a witness forgets its votes up to instance i only if another process has
// everything up to there in its checkpoint.
func (j *checker) checkWitness(s *storeState, i protocol.Instance) {
	j.w.count("witness checkpoints", 1)
	has := func(x *host) bool { return x.voter() && !x.witness && j.stateOf(x).checkpoint >= i }
	if !slices.ContainsFunc(j.w.hosts, has) {
		j.fail(checkTrim, "rule 7: the witness %s has forgotten its votes up to %s, which are in no other process's checkpoint", s, i)
	}
}

// checkKinds checks that no member has a vote without its promotion.
func (j *checker) checkKinds(i protocol.Instance, c *protocol.Change) {
	for _, v := range c.Voters {
		if v.Kind == protocol.KindLearner {
			j.fail(checkMembers, "instance %s gives a vote to member %s, which is a learner and was not promoted", i, v.ID)
		}
	}
}
