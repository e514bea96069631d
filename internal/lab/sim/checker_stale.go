package sim

import (
	"time"

	"paxos/internal/lab/fault"
)

// checkStale checks the staleness that a list server reports: the server
// must have every instance that any server had applied that long ago.
func (j *checker) checkStale(h *host, reported time.Duration) {
	w := j.w
	s := j.stateOf(h)
	// A slow clock shows less than the time that has passed. The microsecond covers rounding.
	stale := scaled(reported, 1/h.clock.slowest) + time.Microsecond
	switch lag := j.lag(h); {
	case reported < 0, lag <= stale:
	case h.awake() != w.now: // its clock stood still while it slept
	case h.store != 0, h.isOldCopy(), w.counts["fault "+fault.WipeMajority] > 0: // promises were lost
	default:
		j.fail(checkStaleness, "%s reports that it is %v stale, but lacks instance %s, which was applied %v ago", s, reported, s.applied+1, lag)
	}
}
