package sim

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/internal/large"
	"paxos/list"
	"paxos/node"
	"paxos/protocol"
)

// With ShapeTrims, an operator trims the list and changes its policy, while all faults continue.

// drawTrims selects the cluster.
func (p *plan) drawTrims(r *rand.Rand) {
	p.trims, p.shape = true, pick(r, ShapeRoles, ShapeRoles, ShapeServers, ShapeValues, ShapeValues, ShapeKinds)
}

// shortenCommands makes the commands short and many, so that the list has many chunks.
func (p *plan) shortenCommands(r *rand.Rand) {
	p.payloadMin, p.payloadMax = 1, pick(r, 1, 12, 30)
	p.think, p.images.batch = min(p.think, 100*time.Millisecond), pick(r, 100, 200, 400)
}

// trimEvery is the mean interval between two requests of the operator.
const trimEvery = time.Second

// trim sends a request to a server, or to a new observer.
func (w *world) trim() {
	if w.healed {
		return
	}
	r := w.random("trim", uint64(w.events))
	w.later(upTo(r, 2*trimEvery), w.trim)
	h := pick(r, w.hosts...)
	if h.up() && h.keepsEntries() && h.damage == nil && h.store == 0 && h.process.Images().Kept <= h.process.List().Front().Floor {
		w.checker.sameValues("before a trim", w.checker.stateOf(h), h.process.View(), h.process)
	}
	if w.impostors != nil { // an observer has no bindings
		return
	}
	if !w.network.streams {
		h = w.newObserver()
	}
	if !h.up() {
		return
	}
	values := w.checker.reference.values()
	var c *call
	var before uint64
	switch r.IntN(6) {
	case 0:
		c = w.setRetention(h, protocol.Retention{MaxEntries: pick[uint64](r, 0, 1, 500, 3000)})
	case 1:
		c = w.setRetention(h, protocol.Retention{MaxBytes: pick[uint64](r, 1, 5000, 50_000)})
	case 2:
		c = w.setRetention(h, protocol.Retention{MaxAgeSeconds: pick[uint64](r, 1, 4), MaxBytes: pick[uint64](r, 0, 20_000)})
	default:
		before = pick(r, values, values/2, r.Uint64N(values+1), values+1<<20)
		c = h.process.TrimList(before)
	}
	h.wakeSoon()
	w.awaitTrim(h, h.era, c, before, w.now+3*time.Second)
}

// setRetention requests a policy, which the list may then apply once.
func (w *world) setRetention(h *host, policy protocol.Retention) *call {
	w.checker.trims.requested = append(w.checker.trims.requested, policy)
	return h.process.SetRetention(policy)
}

// awaitTrim polls a request until it is answered or has taken too long.
func (w *world) awaitTrim(h *host, era int32, c *call, before uint64, endAt time.Duration) {
	if !c.Done() && h.era == era && w.now < endAt {
		w.later(operatorEvery, func() { w.awaitTrim(h, era, c, before, endAt) })
		return
	}
	switch c.Withdraw(); {
	case errors.Is(c.Err(), node.ErrBeyondEnd):
		w.count("trims beyond the end", 1)
	case c.Err() == nil:
		w.count("trims and policies", 1)
		w.checker.trims.acknowledged = max(w.checker.trims.acknowledged, before)
	}
	h.dismissObserver()
}

func (h *host) keepsEntries() bool { return h.peer.Role != protocol.RoleProposer && !h.witness }

// trimModel is what the checker knows of the decided trims.
type trimModel struct {
	policy       protocol.Retention
	epoch        uint64
	fence        uint64
	allowed      uint64 // no list may begin later
	acknowledged uint64 // none may begin earlier, once it has caught up

	requested []protocol.Retention // one for each request that has not taken effect

	bytes  []uint64        // of the entries up to each value, and with it
	times  []time.Duration // at which each value was first applied
	passed uint64          // bytes of all entries
}

func (b *referenceList) values() uint64 { return b.length() - uint64(len(b.fragments)) }

// add records a new entry of the given size in a block.
func (t *trimModel) add(now time.Duration, e list.Entry, bytes int) {
	if t.passed += uint64(bytes); !e.Fragment() {
		t.bytes, t.times = append(t.bytes, t.passed), append(t.times, now)
	}
}

// applyRetain checks that a command trims nothing that the user or the policy wants to keep.
func (j *checker) applyRetain(i protocol.Instance, c *protocol.Retain) {
	t := &j.trims
	switch {
	case c.Policy != nil && c.Epoch == t.epoch+1:
		t.policy, t.epoch = *c.Policy, c.Epoch
		if at := slices.Index(t.requested, t.policy); at >= 0 {
			t.requested = slices.Delete(t.requested, at, at+1)
		} else {
			j.fail(checkRetention, "instance %s sets the policy %+v more often than it was requested", i, t.policy)
		}
	case c.Policy != nil, c.Epoch != 0 && c.Epoch != t.epoch:
		return
	}
	if t.fence = max(t.fence, c.Fence); c.Floor > 0 {
		j.w.count("floors past fragments", 1)
	}
	if c.Epoch != 0 && c.Before > 0 {
		var earlier uint64 // bytes before the last trimmed value and its fragments
		if c.Before > 1 {
			earlier = t.bytes[c.Before-2]
		}
		if j.w.count("trims by size", 1); t.policy.MaxBytes == 0 || t.passed-earlier <= t.policy.MaxBytes {
			j.fail(checkRetention, "instance %s trims value %d, although the policy %+v has space for its %d bytes and all later ones", i, c.Before-1, t.policy, t.passed-earlier)
		}
	}
	t.allowed = max(t.allowed, c.Before)
}

// allowByPolicy allows what the limits of entries and age require after an instance.
func (j *checker) allowByPolicy() {
	t, values := &j.trims, j.reference.values()
	if most := t.policy.MaxEntries; most > 0 && values > most {
		t.allowed = max(t.allowed, values-most)
	}
	// A clock may run at twice its speed, and a tick may count twice after a jump.
	age := time.Duration(t.policy.MaxAgeSeconds) * time.Second / 4
	for age > 0 && t.allowed < values && j.w.now-t.times[t.allowed] >= age {
		t.allowed++
	}
}

// checkFront checks that a process has trimmed no more than it may.
func (j *checker) checkFront(s *storeState, p *process) {
	front := p.List().Front()
	if front.First > j.trims.allowed {
		j.fail(checkRetention, "the list of %s begins at %d, but only the values below %d may be trimmed", s, front.First, j.trims.allowed)
	}
	if kept := p.Images().Kept; j.w.plan.trims && kept > s.images.Kept {
		j.w.count("chunks dropped for a trim", int(kept-s.images.Kept))
		s.images.Kept = kept
	}
}

// untrimmed describes what a host that has caught up has yet to trim or drop, "" if there is nothing.
func (j *checker) untrimmed(h *host) string {
	t, values, front := &j.trims, j.reference.values(), h.process.List().Front()
	var retained uint64 // bytes after the first value
	if front.First < values {
		retained = t.passed - t.bytes[front.First]
	}
	switch policy := t.policy; {
	case front.First < t.acknowledged, policy.MaxEntries > 0 && values-front.First > policy.MaxEntries,
		policy.MaxBytes > 0 && retained > policy.MaxBytes, policy.MaxAgeSeconds > 0 && front.First < values:
		return fmt.Sprintf("%v retains the values from %d to %d, after a trim before %d, with the policy %+v", h, front.First, values, t.acknowledged, policy)
	case h.keepsEntries() && h.process.Images().Kept < front.Floor:
		return fmt.Sprintf("%v keeps the chunks from %d on, but needs those from %d", h, h.process.Images().Kept, front.Floor)
	case front.Floor < j.firstNeededChunk(front.First):
		return fmt.Sprintf("%v has the floor %d, but needs only the chunks from %d on", h, front.Floor, j.firstNeededChunk(front.First))
	}
	return ""
}

// firstNeededChunk returns the first chunk with a value from first on, or with data of any value in its chunk or a later one.
func (j *checker) firstNeededChunk(first uint64) uint64 {
	entry := first
	for _, fragment := range j.reference.fragments {
		if fragment <= entry {
			entry++
		}
	}
	start := entry / chunkEntries * chunkEntries
	needed := start
	for reference, fragment := range j.reference.firstFragments { // the order does not matter
		if reference >= start {
			needed = min(needed, fragment)
		}
	}
	return needed / chunkEntries
}

// refersBelowFence reports whether a run that continues its session has a large value with data below the fence.
func (j *checker) refersBelowFence(a *referenceSession, r protocol.Run) bool {
	if j.trims.fence == 0 || r.First > a.last+1 {
		return false
	}
	for seq, payload := range list.Entries(uint64(r.First), r.Block) {
		if seq > uint64(a.last) && large.IsReference(payload) && large.FragmentsOf(list.Entry{Index: math.MaxUint64, Payload: payload})[0] < j.trims.fence*chunkEntries {
			return true
		}
	}
	return false
}
