package sim

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// breakImage stalls a state machine while it writes or restores an image, and cuts its server off until the others are
// ahead. The server then fetches a newer image amid that work. Faults at random times rarely lead to this.
func breakImage(w *world, f *Fault, r *rand.Rand, h *host) func() {
	const poll = 20 * time.Millisecond
	during := pick(r, writing, writing, restoring)
	w.done(f, fmt.Sprint(h), fmt.Sprintf("will be stalled and cut off while %s an image", during))
	if during == restoring {
		h.stop()
		h.start()
	}
	stalled := h.follower
	if stalled == nil {
		return nil
	}
	over := func() bool { return w.healed || h.follower != stalled }
	stalled.imageStall = imageStall{during: during, begun: func() {
		w.count("images stalled", 1)
		own := h.process.Images().Newest
		ahead := h.process.List().Length() + 4*chunkEntries
		heal := w.network.cutOff(&cut{side: oneSide(h)})
		w.once(func() bool { return over() || w.checker.reference.length() >= ahead }, 5*time.Second, poll, func() {
			heal()
			for _, peer := range w.hosts { // otherwise they would answer from their caches
				if peer != h && !over() && peer.stop() {
					peer.start()
				}
			}
			amidFetch := during == writing && r.IntN(2) == 0
			w.once(func() bool { return over() || h.process.Images().Newest != own || amidFetch && h.fetching.under }, 4*time.Second, poll/4, func() {
				if stalled.imageStall = (imageStall{}); h.follower == stalled {
					h.scheduleNext()
				}
			})
		})
	}}
	return nil
}

func stallable(h *host) bool { return h.follower != nil && h.follower.imageStall.begun == nil }

// imageStall waits for a follower's work on an image, and holds it up.
type imageStall struct {
	during activity
	begun  func() // nil: none is armed
	holds  bool
}

// stalls reports whether an imageStall keeps the follower from its next step.
func (f *follower) stalls() bool {
	s := &f.imageStall
	if s.begun != nil && !s.holds && !f.h.w.healed && f.h.activityNow() == s.during && f.h.rng.IntN(3) == 0 {
		s.holds = true
		s.begun()
	}
	return s.holds
}
