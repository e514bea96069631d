package report

import (
	"strings"
	"testing"

	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

func TestSystemsAtRestShowMediansAndLosses(t *testing.T) {
	r := Make(measure.Raw{
		Conditions: []measure.ConditionInfo{{Condition: system.OneHost}},
		Systems: []measure.SystemInfo{
			{Name: "ours", Ours: true, Idle: []measure.Idle{{Cores: 0.09, Switches: 100}, {Cores: 0.01, Switches: 300}, {Cores: 0.02, Switches: 200}}},
			{Name: "peer", Idle: []measure.Idle{{Cores: 0.005, Switches: 50}}},
		},
	})
	got := strings.Join(strings.Fields(r.idle()+r.losses()), " ")
	for _, want := range []string{"| ours | 2 | 1 | 9 | 200 |", "| ours | host | at rest | CPU, % of a core | peer | 2 | 0.5 |"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in %s", want, got)
		}
	}
}
