package play

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/size"
	"paxos/protocol"
)

func TestEveryActionWorks(t *testing.T) {
	p, _, err := Open(Setup{Seed: 1, Servers: 4})
	must(t, err)
	taken := map[string]bool{"drop": true, "delay": true} // they need a message; see TestADroppedMessageNeverArrivesAndADelayedOneArrivesLater
	for _, a := range []Action{
		{Do: "submit", Server: 1, Value: "a"},
		{Do: "cut", From: 1, To: 2}, {Do: "heal", From: 1, To: 2}, {Do: "cut", From: 3, To: 2, OneWay: true},
		{Do: "partition", Groups: [][]protocol.NodeID{{1, 2}, {3}}}, {Do: "healall"},
		{Do: "crash", Server: 3}, {Do: "restart", Server: 3}, {Do: "power", Server: 2}, {Do: "restart", Server: 2},
		{Do: "pause", Server: 3}, {Do: "resume", Server: 3},
		{Do: "slowdisk", Server: 1, Factor: 20}, {Do: "slowlink", From: 1, To: 3, Factor: 20},
		{Do: "campaign", Server: 4}, {Do: "submit", Server: 2, Value: "b"},
		{Do: "add"}, {Do: "remove", Server: 2}, {Do: "submit", Server: 3, Value: "c"},
	} {
		frames, err := p.Act(a)
		if err != nil {
			t.Fatalf("%+v: %v", a, err)
		}
		if len(frames) == 0 || frames[len(frames)-1].Text == "" {
			t.Errorf("%+v has no frame", a)
		}
		taken[a.Do] = true
		if _, end := p.Step(maxSteps); end != "" {
			t.Fatalf("after %+v: %s", a, end)
		}
	}
	for name := range actions {
		if !taken[name] {
			t.Errorf("action %s is not tested", name)
		}
	}
	for _, s := range p.stage.Servers() {
		if d := p.story.actor(s.ID).decided; s.Member && !strings.Contains(strings.Join(d, " "), "c") {
			t.Errorf("server %d has decided %q", s.ID, d)
		}
	}
}

func TestAWrongActionGetsAnErrorAndChangesNothing(t *testing.T) {
	p, _, err := Open(Setup{Seed: 1, Servers: 3})
	must(t, err)
	for _, c := range []struct {
		action Action
		want   string
	}{
		{Action{Do: "explode"}, `no action "explode"`},
		{Action{Do: "submit", Server: 1}, "1 to 200 bytes"},
		{Action{Do: "submit", Server: 9, Value: "a"}, "no server 9"},
		{Action{Do: "restart", Server: 1}, "runs already"},
		{Action{Do: "resume", Server: 1}, "not paused"},
		{Action{Do: "cut", From: 1, To: 1}, "no link to itself"},
		{Action{Do: "cut", From: 1, To: 7}, "no server 7"},
		{Action{Do: "partition", Groups: [][]protocol.NodeID{{1, 8}}}, "does not exist"},
		{Action{Do: "partition", Groups: [][]protocol.NodeID{{1}, {1}}}, "named twice"},
		{Action{Do: "slowdisk", Server: 1}, "factor"},
		{Action{Do: "slowlink", From: 1, To: 2, Factor: 1e6}, "factor"},
		{Action{Do: "remove", Server: 5}, "no server 5"},
	} {
		frames, err := p.Act(c.action)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: error %v, want one with %q", c.action, err, c.want)
		}
		if len(frames) > 0 || p.step != 0 {
			t.Errorf("%+v has frames: %v", c.action, frames)
		}
	}
}

// Whatever people do, the run goes on, and the servers never disagree.
func TestRandomActionsNeverEndARun(t *testing.T) {
	names := append(slices.Sorted(maps.Keys(actions)), "submit", "submit", "submit", "submit", "submit", "submit", "restart", "restart", "restart", "resume", "partition")
	for seed := range uint64(40 / size.Stride(10)) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := Setup{Seed: seed, Servers: minServers + r.IntN(3)}
		p, _, err := Open(s)
		must(t, err)
		id := func() protocol.NodeID { return protocol.NodeID(1 + r.IntN(s.Servers+1)) }
		for range 40 {
			a := Action{
				Step: p.step, Do: names[r.IntN(len(names))], Server: id(), Value: string(rune('a' + r.IntN(26))),
				From: id(), To: id(), OneWay: r.IntN(2) == 0, Groups: [][]protocol.NodeID{{id()}}, Factor: 1 + r.IntN(50),
			}
			if _, err := p.Act(a); err == nil {
				s.Actions = append(s.Actions, a)
			}
			if _, end := p.Step(r.IntN(40)); end != "" {
				text, _ := json.Marshal(s)
				t.Fatalf("the run ends: %s\n%s", end, text)
			}
		}
	}
}

func TestAPausedLeaderDoesNotCount(t *testing.T) {
	p, _, err := Open(Setup{Seed: 1, Servers: 3})
	if err != nil {
		t.Fatal(err)
	}
	leader, others := (&director{play: p}).leader()
	for _, a := range []Action{{Do: "crash", Server: others[0]}, {Do: "pause", Server: leader}} {
		if _, err := p.Act(a); err != nil {
			t.Fatal(err)
		}
	}
	frames, _ := p.Step(maxSteps)
	if last := frames[len(frames)-1]; !strings.Contains(last.Text, "no server can get the promises of a majority") {
		t.Errorf("the run ends with %q", last.Text)
	}
}

func TestAFactorOfOneIsTheUsualTime(t *testing.T) {
	p, _, err := Open(Setup{Seed: 1, Servers: 3})
	must(t, err)
	for factor, want := range map[int]string{1: "takes the usual time.", 10: "takes 10 times as long as usual."} {
		frames, err := p.Act(Action{Do: "slowdisk", Server: 1, Factor: factor})
		must(t, err)
		if got := frames[len(frames)-1].Text; !strings.HasSuffix(got, want) {
			t.Errorf("factor %d: %q, want the end %q", factor, got, want)
		}
	}
}
