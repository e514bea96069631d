package report

import (
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

func TestLogsShowMediansRatiosAndLosses(t *testing.T) {
	raw := measure.Raw{
		Systems:    []measure.SystemInfo{{Name: "ours", Ours: true}, {Name: "slow"}, {Name: "fast"}},
		Conditions: []measure.ConditionInfo{{Condition: system.OneHost}},
	}
	for name, rates := range map[string][]uint64{"ours": {900, 100, 200}, "slow": {100}, "fast": {400}} {
		for _, rate := range rates {
			raw.Samples = append(raw.Samples, measure.Sample{
				Condition: system.OneHost.Name,
				System:    name,
				Load:      measure.Load{LogStep: "commit", PerSync: 1, Payload: 64},
				Result:    load.Result{Operations: rate, Elapsed: time.Second},
			})
		}
	}
	r := Make(raw)
	got := strings.Join(strings.Fields(r.logs()+r.losses()), " ")
	for _, want := range []string{
		"| records/s | ours | slow | fast | ours ÷ slow | ours ÷ fast |",
		"| 1 × 64 B: commit | 200 | 100 | 400 | 2.00 | 0.50 |",
		"| ours | host | 1 × 64 B: commit | records/s | fast | 200 | 400 |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in %s", want, got)
		}
	}
}
