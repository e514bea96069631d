package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"paxos/internal/core/version"
	"paxos/protocol"
)

// With features.versions, the voters are in the middle of a rolling upgrade. An earlier version is
// today's code without the later features (node.Env.Version); paxos torture runs real earlier builds.

// upgrade is the state of that upgrade.
type upgrade struct {
	from     version.Number    // the version of the voters that are not upgraded
	held     bool              // upgraded voters hold the cluster at that version
	reached  version.Number    // the version that the proposed values need
	raisedAt protocol.Instance // the first applied one that needs more than from; 0: none
}

// beginUpgrade puts some or all founders on an earlier version.
func (w *world) beginUpgrade() {
	r := w.random("upgrade")
	w.upgrade.from = pick(r, version.V1, version.V1, version.V2)
	w.upgrade.held = r.IntN(2) == 0
	for _, h := range w.hosts {
		h.earlier = h.voter() && r.IntN(3) > 0
	}
}

// version returns the version of the host's program.
func (h *host) version() version.Number {
	if h.earlier {
		return h.w.upgrade.from
	}
	return version.Latest
}

// holdVersion returns node.Options.HoldVersion.
func (h *host) holdVersion() int {
	if !h.w.upgrade.held || h.earlier || !h.voter() {
		return 0
	}
	return int(h.w.upgrade.from)
}

func upgradable(h *host) bool { return h.w.plan.versions && h.voter() && untroubled(h) }

// breakVersion restarts a voter with the other version, or ends the hold. Without a hold, a downgrade may come too late.
func breakVersion(w *world, f *Fault, r *rand.Rand, h *host) func() {
	if next := w.victim(r, func(x *host) bool { return x.earlier && upgradable(x) }); next != nil && r.IntN(4) > 0 {
		h = next
	} else if next == nil && w.upgrade.held && r.IntN(2) == 0 {
		w.upgrade.held = false
		w.count("holds ended", 1)
		return downAll(w, f, "restart without the hold", func(x *host) { x.stop() })
	}
	h.hold()
	if r.IntN(4) == 0 {
		h.kill()
	} else {
		h.stop()
	}
	if h.earlier = !h.earlier && !h.hasLaterVote() && !w.passesFoundingOn(); h.earlier {
		w.count("downgrades", 1)
	}
	w.done(f, fmt.Sprint(h), fmt.Sprintf("restarts with version %d", h.version()))
	return h.release
}

// hasLaterVote reports whether a stopped voter has a vote that the earlier version does not know, and no checkpoint for which
// that version would refuse the store. Version 1 would skip the command: that is the limit under "The cluster version" in docs/reference/upgrade.md.
func (h *host) hasLaterVote() bool {
	u := &h.w.upgrade
	return h.votedVersion > u.from && (u.raisedAt == 0 || h.w.checker.stateOf(h).checkpoint < u.raisedAt)
}

// Earlier versions do not pass a founding id on to new members. So docs/reference/upgrade-old.md forbids
// changes of the members while a cluster that has an id is downgraded.

// passesFoundingOn reports whether a cluster with a founding id is changing its members.
func (w *world) passesFoundingOn() bool {
	m := w.members()
	return w.checker.founding != 0 && (w.operator.busy() || m.Changing() || len(m.Learners) > 0)
}

// hidesFounding reports whether a cluster with a founding id has a member of an earlier version.
func (w *world) hidesFounding() bool {
	return w.checker.founding != 0 && slices.ContainsFunc(w.hosts, func(h *host) bool { return h.earlier && !h.gone })
}

// tooOld reports whether the host's version lacks a feature that the cluster may have begun to use.
func (h *host) tooOld() bool { return h.version() < h.w.upgrade.reached }

// upgradeTooOld does what paxos status asks for. All other hosts must work in their mix of versions.
func (w *world) upgradeTooOld() {
	for _, h := range w.hosts {
		if h.tooOld() {
			w.count("members that were too old", 1)
			h.stop()
			h.earlier = false
			h.start()
		}
	}
}

// checkProposedVersion checks that nothing is proposed that would end the way back during a hold.
func (j *checker) checkProposedVersion(s *storeState, m *protocol.Accept) {
	u := &j.w.upgrade
	if u.reached = max(u.reached, version.OfValue(m.Value)); u.held && u.reached > u.from {
		j.fail(checkVersions, "%s proposes a value of version %d for instance %s, but the cluster is held at version %d", s, u.reached, m.Instance, u.from)
	}
}

// checkAppliedVersion checks that a process knows the commands of a value. A real one would skip them.
func (j *checker) checkAppliedVersion(h *host, i protocol.Instance, value protocol.Value) {
	if u := &j.w.upgrade; u.raisedAt == 0 && version.OfValue(value) > u.from {
		u.raisedAt = i
	}
	if h.earlier && h.version() < version.OfValue(value) {
		j.fail(checkVersions, "%v runs version %d, and applies instance %s, which needs version %d", h, h.version(), i, version.OfValue(value))
	}
}
