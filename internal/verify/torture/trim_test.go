package torture

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"testing"
	"time"

	"paxos/internal/verify/torture/report"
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

func TestTheFirstIndexLiesBetweenTheAcknowledgedAndTheRequestedTrim(t *testing.T) {
	f := &front{read: []int64{10, 11, 12, 13}, acked: 2, requested: 3}
	answer := func(first, consistency string) *http.Response {
		return &http.Response{Header: http.Header{"Paxos-First": {first}, "Paxos-Consistency": {consistency}}}
	}
	for _, c := range []struct {
		first, consistency string
		valid              bool
	}{{"1", "linearizable", false}, {"1", "local", true}, {"2", "linearizable", true}, {"3", "linearizable", true}, {"4", "local", false}} {
		if err := f.check(answer(c.first, c.consistency), f.acked); errors.Is(err, errInvalidAnswer) == c.valid {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if got := f.complete(answer("3", "local"), []int64{99}); !slices.Equal(got, []int64{10, 11, 12, 99}) {
		t.Errorf("the whole list is %v", got)
	}
}
