package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/protocol"
)

// impostors are processes with empty stores that run in place of a majority of the founders. They
// may found a second cluster, so they are not checked, and have no clients. All other hosts are
// checked as usual: they must neither vote for nor apply nor install anything of that cluster.
type impostors struct {
	w     *world
	hosts []*host
	held  []*host // the survivors, while they are kept down
	calls []*call // the last append of each impostor
}

// breakMajority wipes a majority of the founders, which start again with --init. In two of three
// cases the other list servers are down until the second cluster has decided more instances than
// the first. When the fault ends, the old disks are put back.
func breakMajority(w *world, f *Fault, r *rand.Rand, _ *host) func() {
	wiped := w.wipeable(r)
	if wiped == nil {
		return nil
	}
	x := &impostors{w: w, calls: make([]*call, len(wiped))}
	w.impostors = x
	if w.network.streams && r.IntN(3) > 0 {
		x.held = slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return slices.Contains(wiped, h) })
	}
	for _, h := range slices.Concat(wiped, x.held) {
		h.hold()
		h.kill()
	}
	for _, h := range wiped {
		impostor := h.impostorOn(newDisk(r.Uint64(), false), f)
		x.hosts = append(x.hosts, impostor)
		impostor.start()
	}
	w.done(f, fmt.Sprint(wiped), "have empty disks, and format new stores")
	if len(x.held) > 0 {
		x.outrun()
	}
	return func() {
		w.impostors = nil
		for i, h := range wiped {
			x.hosts[i].kill()
			h.end.host = h
			h.release()
		}
		x.releaseSurvivors()
	}
}

// impostorOn returns a host with another disk, which takes the place of h in the network.
func (h *host) impostorOn(d *disk, f *Fault) *host {
	h.end.host = &host{w: h.w, peer: h.peer, end: h.end, impostor: true, witness: h.witness, stores: 2, life: f.Number << 16, rate: 1, slow: 1,
		rng: h.w.random("impostor", uint64(f.Number), uint64(h.peer.ID)), disk: d}
	return h.end.host
}

// wipeable returns a majority of the founders that leaves a survivor, or nil. The second
// cluster is recognized by its stores, so every host must have bound the old ones.
func (w *world) wipeable(r *rand.Rand) []*host {
	var founders []*host
	for _, h := range w.hosts {
		switch {
		case h.gone:
		case !h.up() || h.lacksStore() || h.storeFault.any() || h.process.Applied() == 0:
			return nil
		case h.founder:
			founders = append(founders, h)
		}
	}
	majority := len(w.founders)/2 + 1
	if w.impostors != nil || w.operator.busy() || w.members().Changing() || len(founders) <= majority {
		return nil
	}
	r.Shuffle(len(founders), func(i, j int) { founders[i], founders[j] = founders[j], founders[i] })
	for _, wiped := range founders[:majority] {
		if slices.ContainsFunc(w.hosts, func(h *host) bool { return !h.gone && h != wiped && h.bindings[wiped.peer.ID] != wiped.process.Store() }) {
			return nil
		}
	}
	return founders[:majority]
}

// outrun appends values to the second cluster. Once it is ahead of the first, the survivors start.
func (x *impostors) outrun() {
	if x.w.impostors != x {
		return
	}
	var applied protocol.Instance
	for i, h := range x.hosts {
		if h.up() && (x.calls[i] == nil || x.calls[i].Done()) {
			x.calls[i] = h.process.Append([][]byte{fmt.Appendf(nil, "%100s", "of the second cluster")})
			h.wakeSoon()
			applied = max(applied, h.process.Applied())
		}
	}
	if len(x.held) > 0 && applied > x.w.decided {
		x.w.count("second clusters that are ahead", 1)
		x.releaseSurvivors()
	}
	pause := 100 * time.Millisecond
	if applied > 0 && len(x.held) > 0 {
		pause = time.Millisecond
	}
	x.w.later(pause, x.outrun)
}

func (x *impostors) releaseSurvivors() {
	for _, h := range x.held {
		h.release()
	}
	x.held = nil
}
