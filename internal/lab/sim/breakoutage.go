package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// staggeredOutage delays the checkpoints of all servers but one, and stops that one cleanly once it has dropped a chunk that a peer
// has not stored. The others lose power as soon as one of them has a newer image. That image is then ahead of the first server's,
// while the list in the same store is behind it. Crashes at random times rarely hit the short time before decisions are recorded.
func staggeredOutage(w *world, f *Fault, r *rand.Rand, first *host) {
	w.done(f, fmt.Sprint(first), "will stop after an image, shortly before all lose power")
	imageOf := func(h *host) uint64 {
		if !h.up() {
			return 0
		}
		return h.process.Images().Newest.Index
	}
	const poll = 5 * time.Millisecond
	const limit = 2 * time.Second
	for _, h := range w.hosts {
		if h != first {
			h.workFrom = w.now + limit
		}
	}
	lacksChunk := func(h *host) bool {
		return h.follower != nil && w.checker.lengthAt(w.checker.stateOf(h).stored()) < first.process.Images().Kept*chunkEntries
	}
	covered := func() bool { return first.up() && slices.ContainsFunc(w.hosts, lacksChunk) }
	w.once(covered, limit, poll, func() {
		if w.healed || !covered() {
			return
		}
		image := imageOf(first)
		first.hold()
		first.stop()
		overtaken := func() bool { return slices.ContainsFunc(w.hosts, func(h *host) bool { return imageOf(h) > image }) }
		w.once(overtaken, 200*time.Millisecond, poll, func() {
			for _, h := range w.hosts {
				if h.up() && !w.healed {
					h.hold()
					h.crash()
					h.workFrom = 0
					w.later(upTo(r, time.Second), h.release)
				}
			}
			first.release()
		})
	})
}

// once calls do as soon as a condition holds, or after a limit.
func (w *world) once(holds func() bool, limit, poll time.Duration, do func()) {
	if holds() || limit <= 0 {
		do()
		return
	}
	w.later(poll, func() { w.once(holds, limit-poll, poll, do) })
}
