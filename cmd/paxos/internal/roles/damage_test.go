package roles

import (
	"strings"
	"testing"
	"time"

	"paxos/protocol"
)

func TestAScrubIntervalOfZeroMeansNever(t *testing.T) {
	for flags, want := range map[string]time.Duration{"": time.Hour, "--scrub-interval 30m": 30 * time.Minute, "--scrub-interval 0": -1} {
		if got := resolved(t, protocol.RoleLearner, strings.Fields(flags)...).flags.scrub.Option(); got != want {
			t.Errorf("%q: ScrubInterval is %v, want %v", flags, got, want)
		}
	}
}
