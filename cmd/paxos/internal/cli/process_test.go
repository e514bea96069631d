package cli

import (
	"testing"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/node"
)

// The simulator shows that pauses of 200 ms cost no election with the default timing.
func TestWithoutTheFlagElectionsHaveTheDefaultTiming(t *testing.T) {
	var least time.Duration
	RegisterElection(new(cobra.Command), &least)
	if got := ElectionTiming(least); got != (node.Timing{}) {
		t.Errorf("the timing is %+v, want the zero value", got)
	}
}
