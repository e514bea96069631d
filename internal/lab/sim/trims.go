package sim

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/internal/core/large"
	"paxos/internal/node"
	"paxos/list"
	"paxos/protocol"
)

// With features.trims, an operator trims the list and changes its policy, while all faults continue.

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
	if h.up() && h.keepsEntries() && h.damage == nil && !h.storeFault.unreadable && h.store == 0 && h.process.Images().Kept <= h.process.List().Front().Floor {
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
	switch r.IntN(6) {
	case 0:
		w.setRetention(h, protocol.Retention{MaxEntries: pick[uint64](r, 0, 1, 500, 3000)})
	case 1:
		w.setRetention(h, protocol.Retention{MaxBytes: pick[uint64](r, 1, 5000, 50_000)})
	case 2:
		w.setRetention(h, protocol.Retention{MaxAgeSeconds: pick[uint64](r, 1, 4), MaxBytes: pick[uint64](r, 0, 20_000)})
	default:
		w.trimBefore(h, pick(r, values, values/2, r.Uint64N(values+1), values+1+r.Uint64N(100), values+1<<20))
	}
}

func (w *world) setRetention(h *host, policy protocol.Retention) {
	w.awaitTrim(h, h.process.SetRetention(policy), w.checker.requests(policySetting(policy)))
}

// trimBefore requests a trim. Unless that is refused, the list may apply it at any later time.
func (w *world) trimBefore(h *host, before uint64) {
	j, t := w.checker, &w.checker.trims
	values := j.reference.values()
	t.requested = append(t.requested, before)
	answered := j.requests(firstSetting(before))
	w.awaitTrim(h, h.process.TrimList(before), func(err error) {
		answered(err)
		switch {
		case err == nil:
			t.acknowledged = max(t.acknowledged, before)
		case errors.Is(err, node.ErrBeyondEnd) && before <= values:
			j.fail(checkLinear, "%v refuses a trim, although the list had %d values when it began: %v", h, values, err)
		case !errors.Is(err, node.ErrUnknown):
			w.count("refused trims", 1)
			at := slices.Index(t.requested, before)
			t.requested = slices.Delete(t.requested, at, at+1)
			j.checkTrimsRequested()
		}
	})
}

// checkTrimsRequested checks that each decided trim has a request that was not refused.
func (j *checker) checkTrimsRequested() {
	for _, before := range j.trims.decided {
		if !slices.Contains(j.trims.requested, before) {
			j.fail(checkLinear, "a trim before %d is decided, but was refused or never requested", before)
		}
	}
}

// awaitTrim waits until a request is answered or has taken too long.
func (w *world) awaitTrim(h *host, c *call, answered func(error)) {
	h.wakeSoon()
	era := h.era
	w.once(func() bool { return c.Done() || h.era != era }, 3*time.Second, operatorEvery, func() {
		if c.Withdraw(); c.Err() == nil {
			w.count("trims and policies", 1)
		}
		answered(c.Err())
		h.dismissObserver()
	})
}

func (h *host) keepsEntries() bool { return h.peer.Role != protocol.RoleProposer && !h.witness }

// trimModel is what the checker knows of the decided trims.
type trimModel struct {
	policy       protocol.Retention
	epoch        uint64
	fence        uint64
	allowed      uint64 // no list may begin later
	acknowledged uint64 // none may begin earlier, once it has caught up

	first uint64 // the highest that any process has had
	floor uint64 // the same

	requested []uint64 // the trims that were not refused
	decided   []uint64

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
		if !j.w.plan.machine { // there it only turns the notes on
			j.changed(policySetting(t.policy))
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
	if c.Epoch == 0 && c.Before > 0 {
		t.decided = append(t.decided, c.Before)
		j.checkTrimsRequested()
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
	j.noteFront(front)
	if kept := p.Images().Kept; j.w.plan.trims && kept > s.images.Kept {
		j.w.count("chunks dropped for a trim", int(kept-s.images.Kept))
		s.images.Kept = kept
	}
}

// noteFront records how far a process has trimmed its list.
func (j *checker) noteFront(front list.Front) {
	j.trims.floor = max(j.trims.floor, front.Floor)
	if front.First > j.trims.first {
		j.trims.first = front.First
		j.changed(firstSetting(front.First))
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
