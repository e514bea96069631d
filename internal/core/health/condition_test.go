package health

import (
	"testing"
	"time"
)

const second = time.Second

func TestConditions(t *testing.T) {
	for name, x := range map[string]struct {
		Vitals
		want Condition
	}{
		"healthy":                      {Vitals{}, OK},
		"a long turn":                  {Vitals{Unanswered: second}, Busy},
		"an endless turn":              {Vitals{Unanswered: StuckAfter, Found: MachineStalled}, Stuck},
		"a stall outranks the rest":    {Vitals{Found: DiskStalled, Unanswered: second, Removed: true}, DiskStalled},
		"a hung machine":               {Vitals{Found: MachineStalled}, MachineStalled},
		"a long restore":               {Vitals{Found: Restoring}, Restoring},
		"behind by another limit":      {Vitals{Found: Behind}, OK},
		"removed":                      {Vitals{Removed: true, Leaderless: true}, Removed},
		"recovering":                   {Vitals{Recovering: true}, Recovering},
		"low alone":                    {Vitals{Space: Space{Low: true}}, NoSpace},
		"low like the others":          {Vitals{Space: Space{Low: true, Full: true}}, OK},
		"low before the others":        {Vitals{Space: Space{Low: true, Full: true}, Stale: time.Hour}, NoSpace},
		"a hand-over":                  {Vitals{Leaderless: true}, Electing},
		"no leader since the start":    {Vitals{Leaderless: true, LeaderHeard: -1, Stale: -1}, CutOff},
		"an acceptor without leader":   {Vitals{LeaderHeard: 6 * second, Stale: 6 * second, Quorum: second}, CutOff},
		"behind":                       {Vitals{Stale: 6 * second}, Behind},
		"behind, with rare heartbeats": {Vitals{Stale: 6 * second, Leaderless: true}, Behind},
		"slow alone":                   {Vitals{SlowLink: second}, BadLink},
		"slow like the others":         {Vitals{SlowLink: 2 * second, Quorum: 2 * second, Stale: 12 * second}, OK},
	} {
		x.MaxStale = MaxStale
		got := x.Condition()
		if got != x.want || (got.Problem() == "") != (got == OK) {
			t.Errorf("%s: %q (%s), want %q", name, got, got.Problem(), x.want)
		}
	}
}

func TestHowManyMayFail(t *testing.T) {
	for name, x := range map[string]struct {
		voters int
		reach  []int
		want   int
	}{
		"none is healthy":            {3, nil, 0},
		"one":                        {1, []int{1}, 0},
		"three":                      {3, []int{3, 3, 3}, 1},
		"two and a witness":          {3, []int{3, 3}, 1},
		"two of three":               {3, []int{2, 2}, 0},
		"the followers have no link": {3, []int{3, 2, 2}, 0},
		"four":                       {4, []int{4, 4, 4, 4}, 1},
		"five without one link":      {5, []int{5, 5, 5, 4, 4}, 2},
		"one reaches only one":       {5, []int{5, 4, 4, 4, 2}, 1},
	} {
		if got := (Voters{Count: x.voters, Reach: x.reach}).MayFail(); got != x.want {
			t.Errorf("%s: %d, want %d", name, got, x.want)
		}
	}
}
