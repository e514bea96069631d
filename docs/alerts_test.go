package docs

import (
	"os/exec"
	"testing"

	"paxos/internal/testutil/needs"
)

func TestTheAlertsFireWhereTheyMust(t *testing.T) {
	needs.Programs(t, "promtool")
	for _, args := range [][]string{{"check", "rules", "alerts.yaml"}, {"test", "rules", "alerts_test.yaml"}} {
		command := exec.Command("promtool", args...)
		command.Dir = "operations"
		if said, err := command.CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", args, err, said)
		}
	}
}
