package node

import (
	"fmt"
	"testing"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/core/health"
	"paxos/protocol"
)

func TestOnlyALastingLagIsReportedAndEachStageByItself(t *testing.T) {
	var l lag
	fetching := lagStage{transfers: 1, fetching: true}
	for second, step := range []struct {
		stage       lagStage
		done, total uint64
		stale       bool
		want        string
	}{
		{done: 1, total: 5, want: "<nil>"},
		{done: 6, total: 10, want: "<nil>"},
		{done: 10, total: 10, stale: true, want: "<nil>"},
		{done: 10, total: 110, stale: true, want: "<nil>"},
		{done: 20, total: 110, stale: true, want: "10 % done, about 9s left"},
		{stage: fetching, total: 4, want: "0 % done, time left unknown"},
		{stage: fetching, done: 1, total: 4, want: "25 % done, about 3s left"},
		{done: 110, total: 110, want: "<nil>"},
	} {
		now := protocol.Time(0).Add(time.Duration(second) * time.Second)
		l.observe(now, step.stage, stats.Work{Done: step.done, Total: step.total}, step.stale)
		if got := fmt.Sprint(l.report(now, health.Behind)); got != step.want {
			t.Errorf("second %d: %s, want %s", second, got, step.want)
		}
		for _, c := range []Condition{health.OK, health.CutOff, health.NoSpace, health.Recovering} {
			if got := l.report(now, c); (got != nil) != step.stage.fetching {
				t.Errorf("second %d, %s: %v", second, c, got)
			}
		}
	}
}
