//go:build integration

package torture

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"paxos/internal/lab/torture/report"
)

func TestListServersSurviveTrimsAmongKills(t *testing.T) {
	t.Parallel()
	o := runOf(t, Append, "trim", "kill")
	o.TimeLimit, o.loopback = 3*time.Second, true
	acknowledged := regexp.MustCompile(`from index [1-9]`)
	passesWith(t, o, func(r *run) bool {
		return slices.ContainsFunc(report.BandsOf(r.recorder.Ops()), func(b report.Band) bool { return acknowledged.MatchString(b.Text) })
	})
}
