package report

import (
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

func TestAClientMeetsOnlyThePeerInItsLanguage(t *testing.T) {
	raw := measure.Raw{Conditions: []measure.ConditionInfo{{Condition: system.OneHost}}}
	add := func(name, language string, rate uint64) {
		raw.Systems = append(raw.Systems, measure.SystemInfo{Name: name, Ours: strings.HasPrefix(name, "our")})
		raw.Samples = append(raw.Samples, measure.Sample{
			Condition: system.OneHost.Name,
			System:    name,
			Load:      measure.Load{Language: language, InFlight: 1},
			Result:    load.Result{Operations: rate, All: rate, Elapsed: time.Second},
			CPU:       100 * time.Millisecond,
		})
	}
	add("our-node", "Node", 500)
	add("their-node", "Node", 1000)
	add("our-python", "Python", 200)
	add("their-python", "Python", 100)
	r := Make(raw)
	got := strings.Join(strings.Fields(r.clients()+r.losses()), " ")
	for _, want := range []string{
		"| Node: 1 append in flight | their-node | 500 | 1,000 | 0.50 | 200 | 100 | | Python: 1 append in flight | their-python | 200 | 100 | 2.00 | 500 | 1,000 |",
		"| our-node | host | Node: 1 append in flight | values/s | their-node | 500 | 1,000 |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in %s", want, got)
		}
	}
	if strings.Contains(got, "| our-python |") {
		t.Errorf("Python loses in %s", got)
	}
}
