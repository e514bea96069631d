package torture

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/verify/fault"
	"paxos/internal/verify/torture/report"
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

func TestASurvivorsListMayOnlyGrowByValuesOfClients(t *testing.T) {
	for want, after := range map[string][]int64{
		"":                {1, 2, 3},
		"index 0 has":     {foreignValue, foreignValue},
		"index 2 has":     {1, 2, foreignValue},
		"its 1 values do": {1},
		"its 2 values do": {2, 1},
	} {
		if err := keepsList([]int64{1, 2}, after); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", after, err, want)
		}
	}
}
