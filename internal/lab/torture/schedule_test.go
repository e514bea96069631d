package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/torture/report"
)

// notedSchedule returns a schedule of nemeses that only record their starts and stops, and that record.
func notedSchedule(seed uint64, err error, names ...string) (*schedule, *[]string) {
	to := new([]string)
	var all []kind
	for _, name := range names {
		heal := func() error {
			*to = append(*to, "-"+name)
			return err
		}
		all = append(all, kind{name: name, inject: func(_ context.Context, _ *world, r *rand.Rand) (string, func() error, error) {
			*to = append(*to, "+"+name)
			return fmt.Sprint("so much: ", r.IntN(1000)), heal, err
		}})
	}
	return newSchedule(nil, all, time.Millisecond, seeded(seed), history.NewRecorder(time.Now())), to
}

func TestOneNemesisAlternatesAndHealEndsIt(t *testing.T) {
	s, to := notedSchedule(1, nil, "a")
	for range 3 {
		ok(t, s.turn(t.Context()))
	}
	ok(t, s.heal())
	ok(t, s.heal())
	if got := strings.Join(*to, " "); got != "+a -a +a -a" {
		t.Error(got)
	}
}

func TestSeveralNemesesAreDrawnAndHealEndsAll(t *testing.T) {
	for seed := range uint64(20) {
		s, to := notedSchedule(seed, nil, "a", "b", "c")
		for range 21 {
			ok(t, s.turn(t.Context()))
		}
		ok(t, s.heal())
		for _, name := range []string{"a", "b", "c"} {
			var own []string
			for _, deed := range *to {
				if deed[1:] == name {
					own = append(own, deed[:1])
				}
			}
			if want := strings.Repeat("+-", len(own)/2); strings.Join(own, "") != want {
				t.Errorf("seed %d: nemesis %s: %v", seed, name, own)
			}
		}
		if len(slices.Compact(slices.Sorted(slices.Values(*to)))) != 6 {
			t.Errorf("seed %d: not all nemeses started and stopped in 21 turns: %v", seed, *to)
		}
	}
}

func TestTheSameSeedDoesTheSameHarm(t *testing.T) {
	deeds := func(seed uint64) string {
		s, to := notedSchedule(seed, nil, "a", "b", "c")
		for range 20 {
			ok(t, s.turn(t.Context()))
		}
		for _, b := range report.BandsOf(s.recorder.Ops()) {
			*to = append(*to, b.Text)
		}
		return fmt.Sprint(*to)
	}
	one, again, other := deeds(1), deeds(1), deeds(2)
	if one != again || one == other {
		t.Errorf("%s\n%s\n%s", one, again, other)
	}
}

func TestANemesisThatFailsIsNamed(t *testing.T) {
	broken := errors.New("broken")
	s, _ := notedSchedule(1, broken, "a")
	if err := s.run(t.Context(), time.Minute, 0); !errors.Is(err, broken) || !strings.Contains(err.Error(), "nemesis a") {
		t.Error(err)
	}
	if err := s.heal(); !errors.Is(err, broken) || !strings.Contains(err.Error(), "nemesis a") {
		t.Error(err)
	}
}

func TestARoundStopsTheOtherNemesesAndTheRunEndsAfterTheLastFault(t *testing.T) {
	s, to := notedSchedule(1, nil, "a", "b")
	s.kinds[1].round = func(context.Context, *world, *rand.Rand) (string, error) {
		*to = append(*to, "round")
		return "what happened", nil
	}
	ok(t, s.run(t.Context(), time.Hour, 30))
	got := strings.Join(*to, " ")
	if strings.Contains(got, "+a round") || !strings.Contains(got, "-a round") {
		t.Error(got)
	}
	bands := report.BandsOf(s.recorder.Ops())
	if len(bands) != 30 || !slices.ContainsFunc(bands, func(b report.Band) bool { return b.Text == "what happened" }) {
		t.Errorf("%+v", bands)
	}
}

func TestARoundThatFailsFailsItsCheck(t *testing.T) {
	s, _ := notedSchedule(1, nil, "a")
	s.kinds[0].check = checkRepair
	s.kinds[0].round = func(context.Context, *world, *rand.Rand) (string, error) { return "a bit", errors.New("broken") }
	if c, is := errors.AsType[*checked](s.turn(t.Context())); !is || c.Error() != "repair: a bit: broken" {
		t.Error(c)
	}
}

func TestTheHistoryAndTheBandsTellWhatNemesesDid(t *testing.T) {
	s, _ := notedSchedule(1, nil, "a")
	for range 3 {
		ok(t, s.turn(t.Context()))
	}
	var fs []string
	for _, o := range s.recorder.Ops() {
		if o.Process != history.Nemesis {
			t.Errorf("%+v", o)
		}
		fs = append(fs, string(o.F))
	}
	if got := strings.Join(fs, " "); got != "start-a start-a stop-a stop-a start-a start-a" {
		t.Error(got)
	}
	bands := report.BandsOf(s.recorder.Ops())
	if len(bands) != 2 || bands[0].To > bands[1].From || bands[1].To < bands[1].From || !strings.HasPrefix(bands[0].Text, "so much") {
		t.Errorf("%+v", bands)
	}
	if got := s.names.Load(); fmt.Sprint(got) != "[a]" {
		t.Error(got)
	}
}

func TestTargetsAreOfEachKindAndWithinTheCluster(t *testing.T) {
	seen := make(map[string]bool)
	for seed := range uint64(200) {
		for _, all := range [][]member{serverMembers(1), serverMembers(3), serverMembers(5), roleMembers(3)} {
			some, what := targets(all, int(seed%2)-1, seeded(seed))
			seen[strings.Split(what, ",")[0]] = true
			if len(some) == 0 || slices.Max(some) >= len(all) || len(slices.Compact(slices.Sorted(slices.Values(some)))) != len(some) {
				t.Errorf("seed %d, %d members: %s %v", seed, len(all), what, some)
			}
			met := 0
			for _, i := range some {
				if all[i].voter {
					met++
				}
			}
			n := len(voters(all))
			if strings.HasPrefix(what, "a minority") && n > 2 && 2*met >= n || strings.HasPrefix(what, "a majority") && 2*met <= n {
				t.Errorf("seed %d: %s: %d of %d voters", seed, what, met, n)
			}
		}
	}
	for _, kind := range []string{"the leader", "one", "a minority", "a majority", "all"} {
		if !seen[kind] {
			t.Errorf("%s was never drawn", kind)
		}
	}
}
