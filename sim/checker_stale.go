package sim

import (
	"time"

	"paxos/internal/core/version"
	"paxos/internal/lab/fault"
	"paxos/protocol"
)

// checkStale checks the staleness that a list server reports: the server
// must have every instance that any server had applied that long ago.
func (j *checker) checkStale(h *host, reported time.Duration) {
	w := j.w
	s := j.stateOf(h)
	if s.followsEarlier {
		s.followedEarlierAt = w.now
	}
	// A slow clock shows less than the time that has passed. The microsecond covers rounding.
	stale := scaled(reported, 1/h.clock.slowest) + time.Microsecond
	switch lag := j.lag(h); {
	case reported < 0, lag <= stale:
	case h.awake() != w.now: // its clock stood still while it slept
	case h.beforeV3(), w.now-stale <= s.followedEarlierAt: // earlier versions cannot tell the age of a heartbeat
	case h.store != 0, h.isOldCopy(), w.counts["fault "+fault.WipeMajority] > 0: // promises were lost
	default:
		j.fail(checkStaleness, "%s reports that it is %v stale, but lacks instance %s, which was applied %v ago", s, reported, s.applied+1, lag)
	}
}

// beforeV3 reports whether a host runs a version before 3.
func (h *host) beforeV3() bool {
	return h.earlier && h.w.upgrade.from < version.V3
}

// noteHeartbeat records the version of the leader if a packet that a list server reads is a heartbeat.
func (j *checker) noteHeartbeat(p *packet) {
	if p.data[typeAt] != uint8(protocol.TypeHeartbeat) {
		return
	}
	s := j.stateOf(p.to.host)
	if s.followsEarlier = p.beforeV3; s.followsEarlier {
		s.followedEarlierAt = j.w.now
	}
}
