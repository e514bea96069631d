package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"paxos/protocol"
	"paxos/storage"
)

// mayLose reports whether a machine's store may go missing or be damaged, temporarily or
// permanently. A majority of the voters must keep their stores. No store may be lost while the
// voters change, or may change.
func (w *world) mayLose(h *host) bool {
	if h.storeFault.any() || h.lacksStore() || w.impostors != nil {
		return false
	}
	if !h.voter() {
		return true
	}
	if w.operator.busy() || w.members().Changing() || len(w.members().Learners) > 0 {
		return false
	}
	if slices.ContainsFunc(w.hosts, func(x *host) bool { return x.damage != nil && !x.gone && !w.hasCopy(x, h) }) {
		return false
	}
	voters, bad := w.members().Voters, 0
	for _, v := range voters {
		if x := w.hostOf(v.ID); x == nil || x.lacksStore() || w.bindingsDiffer(v.ID) {
			bad++
		}
	}
	return protocol.HasMember(voters, h.peer.ID) && bad+1 <= (len(voters)-1)/2 && w.hasSpare(h)
}

// bindingsDiffer reports whether the voters have bound different stores for one of them. This happens
// if a member is added, or loses its binding with a damaged log, while that voter runs on an empty
// disk. Its votes then do not count until it is replaced.
func (w *world) bindingsDiffer(id protocol.NodeID) bool {
	var known protocol.StoreID
	for _, v := range w.members().Voters {
		x := w.hostOf(v.ID)
		if x == nil || x.lacksStore() && x.damage == nil || x.bindings[id] == 0 {
			continue
		}
		if known != 0 && known != x.bindings[id] {
			return true
		}
		known = x.bindings[id]
	}
	return false
}

// lacksStore reports whether the store that the host votes with is missing or damaged.
func (h *host) lacksStore() bool {
	return h.lost || h.gone || h.storeFault.missing || h.damage != nil || h.onNewStore()
}

// onNewStore reports whether a voter runs on another store than its first.
func (h *host) onNewStore() bool { return h.voter() && h.store > 0 }

// breakWipe replaces a disk by an empty one, as if the right one were not mounted. The process must
// refuse to start. With --init, it must be detected as soon as it communicates with a process that
// has bound the old store. When the fault ends, the old disk may be put back.
func breakWipe(w *world, f *Fault, r *rand.Rand, h *host) func() {
	bare, back := r.IntN(3) == 0, r.IntN(2) == 0 || !h.voter()
	bare = bare || !w.mayFormatNew(h)
	h.crash()
	shelf, shelved := h.disk, h.store
	delivered := h.output // a store remembers its output, also while it is on the shelf
	h.disk = newDisk(r.Uint64(), w.plan.tearSectors)
	h.storeFault.missing = true
	if bare {
		w.done(f, fmt.Sprint(h), "has an empty disk")
		h.storeFault.bare, h.storeFault.wantError = true, storage.ErrNotFormatted
	} else {
		w.done(f, fmt.Sprint(h), "has an empty disk, and formats a new store")
		h.beginStore()
		if h.peer.Role == protocol.RoleAcceptor && r.IntN(3) == 0 {
			f.What += ", as do the proposers"
			w.replaceProposers(r)
		}
	}
	h.start()
	return func() {
		h.storeFault = storeFault{}
		if !bare && !back {
			if h.stopped(); !h.up() {
				h.start()
			}
			return
		}
		h.kill()
		h.disk, h.store, h.lost, h.formatted = shelf, shelved, false, true
		h.newStore()
		h.output = delivered
		h.start()
	}
}

// beginStore makes the next start format a further store.
func (h *host) beginStore() {
	h.store = h.stores
	h.stores++
	h.formatted = false
	h.newStore()
}

// replaceProposers gives the proposers new stores for good. Only the acceptors then know which of them is wiped.
func (w *world) replaceProposers(r *rand.Rand) {
	for _, h := range w.roles(protocol.RoleProposer) {
		if losable(h) {
			h.replaceStore(r)
		}
	}
}

// replaceStore restarts a host with --init on an empty disk.
func (h *host) replaceStore(r *rand.Rand) {
	h.crash()
	h.disk = newDisk(r.Uint64(), h.w.plan.tearSectors)
	h.beginStore()
	h.start()
}

// replaceMisledProposers takes the way out under "Disputed stores" in docs/reference/recovery.md, and reports whether it
// applies: a majority of the acceptors has its original stores, but some proposers have bound wiped ones, and so
// would not count a majority, or ignore the leader. It applies once in a run.
// While any other proposer is left, all other work must be done without it.
func (w *world) replaceMisledProposers() bool {
	proposers := w.roles(protocol.RoleProposer)
	var misled []*host
	for _, p := range proposers {
		if losable(p) && !p.leads && (!w.hasMajorityFor(p.bindings) || slices.ContainsFunc(proposers, p.mustIgnore)) {
			misled = append(misled, p)
		}
	}
	if w.disputeEnded || len(misled) == 0 || !w.hasMajorityFor(nil) {
		return false
	}
	if len(misled) < len(proposers) && !w.waitsOnlyFor(misled) {
		return false
	}
	w.disputeEnded = true
	w.count("disputes ended with new proposers", 1)
	for _, h := range w.hosts {
		if h.onNewStore() {
			h.stop()
			h.lost = true
		}
	}
	for _, p := range misled {
		p.replaceStore(p.rng)
	}
	return true
}

// mustIgnore reports whether a leader's heartbeats name the original store
// of an acceptor for which this host has bound a wiped one (rule 10).
func (h *host) mustIgnore(leader *host) bool {
	return leader.up() && leader.leads && slices.ContainsFunc(h.w.checker.stateOf(leader).announced, func(b protocol.StoreBinding) bool {
		x := h.w.hostOf(b.Acceptor)
		return x != nil && slices.Contains(x.newStores, h.bindings[b.Acceptor]) && !slices.Contains(x.newStores, b.Store)
	})
}

// waitsOnlyFor reports whether no work is pending, except that some hosts may have to catch up.
func (w *world) waitsOnlyFor(hosts []*host) bool {
	behind := func(h *host) bool { return !slices.Contains(hosts, h) && w.checker.missing(h) != "" }
	return w.work.waitsFor() == "" && w.pendingChange() == "" && !slices.ContainsFunc(w.hosts, behind)
}

// hasMajorityFor reports whether a majority of the voters is on original stores, for which bindings has no wiped one.
func (w *world) hasMajorityFor(bindings map[protocol.NodeID]protocol.StoreID) bool {
	voters := w.members().Voters
	counted := 0
	for _, v := range voters {
		if x := w.hostOf(v.ID); x != nil && !x.lacksStore() && !slices.Contains(x.newStores, bindings[v.ID]) {
			counted++
		}
	}
	return counted > len(voters)/2
}

// boundByOthers reports whether all other voters have bound the store of a
// voter. Until then, they may bind a new store in its place, which is correct.
func (w *world) boundByOthers(h *host) bool {
	if !h.voter() {
		return true
	}
	for _, v := range w.members().Voters {
		if x := w.hostOf(v.ID); x != h && !x.lacksStore() && x.bindings[h.peer.ID] != h.process.Store() {
			return false
		}
	}
	return true
}

// mayFormatNew reports whether a host may format a new store. A new store begins with the first
// members, so a majority of the founders on new stores would form a second cluster, whatever the
// current members are.
func (w *world) mayFormatNew(h *host) bool {
	if !h.voter() {
		return true
	}
	anew := 1
	for _, x := range w.hosts {
		if x != h && x.founder && !x.gone && x.onNewStore() {
			anew++
		}
	}
	return !h.founder || anew <= (len(w.founders)-1)/2
}

// newStore resets what the host knows about its store.
func (h *host) newStore() {
	h.fed, h.bindings = 0, nil
	h.output = output{}
}

// stopped marks a machine as lost if its process was stopped for a mismatched
// store. Only the old store brings it back.
func (h *host) stopped() {
	if h.ended != nil && !h.up() && h.stores > 1 {
		h.lost = true
	}
}

// breakSwap swaps the disks of two machines, or gives one machine a disk of
// another cluster. The processes must refuse to start until the fault ends.
func breakSwap(w *world, f *Fault, r *rand.Rand, h *host) func() {
	h.crash()
	h.storeFault = storeFault{missing: true, wantError: storage.ErrForeign}
	other := w.victim(r, losable)
	if other == nil || r.IntN(2) == 0 {
		own := h.disk
		h.disk = w.foreign(r)
		w.done(f, fmt.Sprint(h), "has a disk of another cluster")
		h.start()
		return func() {
			h.disk = own
			h.repair()
		}
	}
	other.crash()
	other.storeFault = storeFault{missing: true, wantError: storage.ErrForeign}
	w.done(f, fmt.Sprintf("%v %v", h, other), "have each other's disks")
	h.disk, other.disk = other.disk, h.disk
	h.start()
	other.start()
	return func() {
		h.disk, other.disk = other.disk, h.disk
		h.repair()
		other.repair()
	}
}

// foreign returns a disk with the store of a process in another cluster.
func (w *world) foreign(r *rand.Rand) *disk {
	d := newDisk(r.Uint64(), false)
	s, _, err := storage.Open(storage.Options{
		Dir: dataDir, Init: true, FS: d.files, OpenDB: d.bases.Open, SegmentBytes: w.plan.segmentBytes,
		Want:        storage.Identity{Cluster: w.plan.cluster + 2, Role: protocol.RoleServer, ID: 1},
		RandomStore: func() protocol.StoreID { return protocol.StoreID(r.Uint64() | 1) },
	})
	if err == nil {
		err = s.Close(nil)
	}
	if err != nil {
		w.fail("store", "cannot format a new store: %v", err)
	}
	return d
}
