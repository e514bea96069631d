//go:build integration

package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"paxos/internal/lab/testutil/needs"
)

func TestTheAlertsFireWhereTheyMust(t *testing.T) {
	needs.Programs(t, "promtool")
	t.Parallel()
	for _, args := range [][]string{{"check", "rules", "alerts.yaml"}, {"test", "rules", "alerts_test.yaml"}} {
		command := exec.Command("promtool", args...)
		command.Dir = filepath.Join(root(t), "docs", "operations")
		command.Env = append(os.Environ(), "GOGC=1000") // its heap is small, so it would mostly collect garbage
		if said, err := command.CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", args, err, said)
		}
	}
}
