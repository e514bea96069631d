package sim

import (
	"slices"
	"testing"
	"time"

	"paxos/protocol"
)

// The proposers bind a wiped acceptor 2, whose disk is then put back. They get
// new stores only when acceptor 3 is wiped, too, and the cluster then recovers.
func TestMisledProposersAreReplacedOnlyWithoutAMajority(t *testing.T) {
	var w *world
	for seed := uint64(1); w == nil || w.plan.acceptors != 3; seed++ {
		w = newWorld(Options{Seed: seed, Shape: ShapeRoles, Faults: []string{}})
	}
	proposer := w.roles(protocol.RoleProposer)[0]
	wipe := func(h *host) *disk {
		h.crash()
		original := h.disk
		h.disk = newDisk(1, false)
		h.beginStore()
		h.start()
		return original
	}
	failure := attempt(w, func() {
		w.begin()
		pass(w, 2*time.Second)
		first, second, third := w.hostOf(1), w.hostOf(2), w.hostOf(3)
		first.stop()
		third.stop()
		original := wipe(second)
		w.replaceProposers(proposer.rng)
		pass(w, 2*time.Second)
		second.kill()
		second.disk, second.store = original, 0
		second.newStore()
		for _, h := range w.hosts {
			h.start()
		}
		pass(w, 2*time.Second)

		misled := proposer.store
		if w.replaceMisledProposers() {
			t.Error("a proposer that counts acceptors 1 and 3 was replaced")
		}
		wipe(third)
		pass(w, 2*time.Second)
		w.heal()
		w.settle()
		w.compare("after the healing")
		if proposer.store != misled+1 {
			t.Errorf("the proposer got %d new stores, want 1", proposer.store-misled)
		}
	})
	if failure != nil {
		t.Fatal(failure)
	}
}

func TestAHostThatIsBehindExcusesNoOther(t *testing.T) {
	w := newWorld(Options{Seed: 1, Shape: ShapeRoles, Faults: []string{}})
	failure := attempt(w, func() {
		w.begin()
		pass(w, time.Second)
		w.heal()
		w.settle()
		excused := w.roles(protocol.RoleProposer)[:1]
		excused[0].stop()
		if !w.waitsOnlyFor(excused) {
			t.Errorf("other work is pending: %s", w.waitsFor())
		}
		w.hostOf(1).stop()
		if w.waitsOnlyFor(excused) {
			t.Error("a stopped acceptor is excused, too")
		}
	})
	if failure != nil {
		t.Fatal(failure)
	}
}

func TestAMisledProposerIsExcusedOnlyByTheLeadersHeartbeats(t *testing.T) {
	var w *world
	for seed := uint64(1); w == nil || len(w.roles(protocol.RoleProposer)) < 2; seed++ {
		w = newWorld(Options{Seed: seed, Shape: ShapeRoles, Faults: []string{}})
	}
	if failure := attempt(w, func() { w.begin(); pass(w, 2*time.Second) }); failure != nil {
		t.Fatal(failure)
	}
	proposers := w.roles(protocol.RoleProposer)
	leader := proposers[slices.IndexFunc(proposers, func(h *host) bool { return h.leads })]
	spare := proposers[slices.IndexFunc(proposers, func(h *host) bool { return !h.leads })]
	if spare.mustIgnore(leader) {
		t.Error("a proposer without a wiped binding is excused")
	}
	const wiped = 99
	w.hostOf(1).newStores = []protocol.StoreID{wiped}
	spare.bindings = map[protocol.NodeID]protocol.StoreID{1: wiped}
	if !spare.mustIgnore(leader) {
		t.Error("a proposer must follow a leader that contradicts its binding")
	}
	for name, announced := range map[string][]protocol.StoreBinding{"withholds": nil, "shares": {{Acceptor: 1, Store: wiped}}} {
		w.checker.stateOf(leader).announced = announced
		if spare.mustIgnore(leader) {
			t.Errorf("a proposer is excused although the leader %s the binding", name)
		}
	}
}
