package main

import (
	"fmt"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
)

// A restart cannot help after these codes, and may after all others.
func TestSystemdDoesNotRestartAfterWrongUsageOrARefusedStore(t *testing.T) {
	want := fmt.Sprintf("\nRestartPreventExitStatus=%d %d %d %d\n", cli.ExitUsage, cli.ExitRefused, cli.ExitCorrupt, cli.ExitTrimmed)
	if !strings.Contains(readFile(t, "../../packaging/common.service"), want) {
		t.Errorf("the unit lacks the line %q", want)
	}
}
