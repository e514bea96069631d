//go:build integration

package torture

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/fault"
	"paxos/internal/lab/torture/report"
)

func TestListServersSurviveAWipedMajority(t *testing.T) {
	t.Parallel()
	o := runOf(t, Append, fault.WipeMajority)
	o.Rounds, o.TimeLimit = 2, time.Minute
	passes(t, o)
	bands, err := os.ReadFile(filepath.Join(o.Dir, report.NemesisFile))
	if ok(t, err); !strings.Contains(string(bands), ` up"`) || !strings.Contains(string(bands), ` down"`) {
		t.Errorf("the seed must give one round of each form: %s", bands)
	}
}
