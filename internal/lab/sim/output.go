package sim

// entries takes the entries that a learner delivers. None may be missing, or delivered twice in a life.
func (h *host) entries(first uint64, count int, block []byte) error {
	if first > h.fed && first <= h.w.checker.trims.allowed && (h.fed == 0 && h.output.continuesAt(first) || h.allowsGap()) {
		h.w.count("outputs that begin after a trim", 1)
		h.fed = first
	}
	if first != h.fed {
		h.w.fail("feed", "%v delivers entries from %d on, but has delivered %d before, and %d in all its lives", h, first, h.fed, h.output.reached)
	}
	h.w.checker.checkHandedOut(h, first, count, block)
	h.fed += uint64(count)
	h.output.reach(h.fed)
	h.output.delivered = true
	return nil
}

// allowsGap reports whether a learner may skip entries that were trimmed before it got them.
func (h *host) allowsGap() bool {
	return h.peer.ID%2 == 0 || h.life == h.output.forgivenIn || h.w.plan.hiccup && h.w.plan.trims
}

// output is what a learner has delivered in all its lives on one store.
type output struct {
	begun       bool   // it has delivered an entry, or has caught up
	delivered   bool   // it has delivered an entry
	reached     uint64 // the index after the last entry
	interrupted bool   // a life has ended uncleanly, and the store may lack delivered entries
	forgivenIn  int    // the life for which the operator has accepted a gap
}

// continuesAt reports whether an output that begins at an index leaves no gap after the earlier ones.
func (o output) continuesAt(first uint64) bool {
	// A crash may take the record of an output that has no entry yet.
	return !o.begun || first <= o.reached || o.interrupted && !o.delivered
}

func (o *output) reach(next uint64) {
	o.begun = true
	o.reached = max(o.reached, next)
}

// flush is node.Options.Flush.
func (h *host) flush(next uint64) bool {
	if h.output.continuesAt(next) || h.allowsGap() {
		h.output.reach(next)
	}
	return true
}

// mayLackEntries reports whether a learner is right to stop at a gap.
func (h *host) mayLackEntries() bool {
	trimmed := h.w.checker.trims.allowed
	if h.fed > 0 {
		return h.fed < trimmed
	}
	return h.output.begun && h.output.reached < trimmed || h.output.interrupted && trimmed > 0
}
