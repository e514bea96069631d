package node

import (
	"time"

	"paxos/internal/core/health"
	"paxos/protocol"
)

// A loop that waits for a checkpoint sends no heartbeats, and answers none. If the checkpoints of all members are
// slow, another leader would be no better. So a process expects the others to pause for as long as its own checkpoints
// suggest. A leader whose disk is the only slow one is replaced as usual, because its followers expect no pauses.

const (
	// pauseFactor allows for the differences between the checkpoints of equal disks.
	pauseFactor = 2
	// longestExpectedPause bounds the delay of a fail-over.
	longestExpectedPause = health.DiskHangsAfter
	// pauseFades is how many times its own length a pause is remembered.
	pauseFades = 10
)

// pauses estimates for how long the loops of the other members may wait for their checkpoints.
type pauses struct {
	longest time.Duration // of the recent checkpoints, with pauseFactor
	at      protocol.Time // when longest was measured
}

// measured records that a checkpoint has taken so long, up to now.
func (p *pauses) measured(now protocol.Time, took time.Duration) {
	p.longest = max(p.expected(now), min(pauseFactor*took, longestExpectedPause))
	p.at = now
}

// expected returns the longest pause to expect. It shrinks to 0 after the last slow checkpoint.
func (p *pauses) expected(now protocol.Time) time.Duration {
	return max(p.longest-now.Sub(p.at)/pauseFades, 0)
}
