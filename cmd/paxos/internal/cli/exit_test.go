package cli

import (
	"fmt"
	"testing"

	"paxos/internal/node"
)

// A service manager restarts a server after most errors, but not after this one (install.md).
func TestAServerThatDiffersFromAMajorityIsNotRestarted(t *testing.T) {
	if code := StoreExitCode(fmt.Errorf("the list: %w", node.ErrDiverged)); code != ExitCorrupt {
		t.Errorf("exit code %d, want %d", code, ExitCorrupt)
	}
}
