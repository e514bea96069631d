package main

import (
	"fmt"
	"strings"
	"testing"

	"paxos/node"
)

// A service manager restarts a server after most errors, but not after this one (install.md).
func TestAServerThatDiffersFromAMajorityIsNotRestarted(t *testing.T) {
	if code := storeExitCode(fmt.Errorf("the list: %w", node.ErrDiverged)); code != exitCorrupt {
		t.Errorf("exit code %d, want %d", code, exitCorrupt)
	}
}

// A restart cannot help after these codes, and may after all others.
func TestSystemdDoesNotRestartAfterWrongUsageOrARefusedStore(t *testing.T) {
	want := fmt.Sprintf("\nRestartPreventExitStatus=%d %d %d %d\n", exitUsage, exitRefused, exitCorrupt, exitTrimmed)
	if !strings.Contains(readFile(t, "../../packaging/common.service"), want) {
		t.Errorf("the unit lacks the line %q", want)
	}
}
