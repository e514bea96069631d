package play

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/ensure"
)

var must = ensure.NoError

// all opens a run and returns its frames up to the end or the first pause after its actions.
func all(t *testing.T, s Setup) []Frame {
	t.Helper()
	p, first, err := Open(s)
	must(t, err)
	frames, end := p.Step(maxSteps)
	if end != "" {
		t.Fatal(end)
	}
	return append([]Frame{first}, frames...)
}

func TestASubmittedValueIsDecidedOnAllServers(t *testing.T) {
	frames := all(t, Setup{Seed: 1, Servers: 5, Actions: []Action{{Do: "submit", Server: 2, Value: "a"}}})
	decided := map[int]bool{}
	for i, f := range frames {
		if f.Step != i {
			t.Errorf("frame %d has number %d", i, f.Step)
		}
		for _, s := range f.Servers {
			decided[int(s.ID)] = reflect.DeepEqual(s.Decided, []string{"a"})
		}
	}
	for id := 1; id <= 5; id++ {
		if !decided[id] {
			t.Errorf("server %d has not decided the value", id)
		}
	}
}

func TestEqualSetupsGiveEqualFrames(t *testing.T) {
	p, first, err := Open(Setup{Seed: 7, Servers: 3})
	must(t, err)
	live := []Frame{first}
	var taken []Action
	for _, a := range []Action{{Do: "submit", Server: 1, Value: "a"}, {Do: "submit", Server: 3, Value: "b"}} {
		frames, _ := p.Step(4)
		live = append(live, frames...)
		a.Step = len(live) - 1
		taken = append(taken, a)
		if frames, err = p.Act(a); err != nil {
			t.Fatal(err)
		}
		live = append(live, frames...)
	}
	rest, _ := p.Step(maxSteps)
	live = append(live, rest...)
	again := all(t, Setup{Seed: 7, Servers: 3, Actions: taken})
	if !reflect.DeepEqual(live, again) {
		t.Errorf("a repeated run has other frames:\n%v\nwant:\n%v", again, live)
	}
}

func TestALoneSurvivorPassesNoValueToALeader(t *testing.T) {
	frames := all(t, Setup{Seed: 1, Servers: 3, Actions: []Action{{Do: "crash", Server: 3}, {Step: 1, Do: "crash", Server: 2}, {Step: 2, Do: "submit", Server: 1, Value: "a"}}})
	if got := first(t, frames, 3, func(f Frame) bool { return len(f.Sent) > 0 && f.Sent[0].Type == "Submit" }).Text; !strings.Contains(got, "no server leads") {
		t.Error(got)
	}
}

func TestADroppedMessageNeverArrivesAndADelayedOneArrivesLater(t *testing.T) {
	setup := Setup{Seed: 1, Servers: 3, Actions: []Action{{Do: "submit", Server: 3, Value: "a"}}}
	id := all(t, setup)[2].Sent[0].ID
	arrival := func(more ...Action) int64 {
		s := setup
		s.Actions = append(s.Actions[:1:1], more...)
		frames := all(t, s)
		if i := slices.IndexFunc(frames, func(f Frame) bool { return slices.Contains(f.Arrived, id) }); i >= 0 {
			return frames[i].At
		}
		return -1
	}
	usual, late, never := arrival(), arrival(Action{Step: 2, Do: "delay", Message: id}), arrival(Action{Step: 2, Do: "drop", Message: id})
	if usual < 0 || late < usual+delay.Microseconds()/2 || never != -1 {
		t.Errorf("it arrives at %d, delayed at %d, and dropped at %d", usual, late, never)
	}
	p, _, err := Open(setup)
	must(t, err)
	for _, id := range []int{0, id} {
		if _, err := p.Act(Action{Do: "drop", Message: id}); err == nil {
			t.Errorf("message %d was dropped before it was sent", id)
		}
	}
}
