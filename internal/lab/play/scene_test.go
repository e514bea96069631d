package play

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"paxos/protocol"
)

// shownAt returns the frames of a scene, and the decided values of each server after each of them.
func shownAt(t *testing.T, name string) (s Scene, frames []Frame, decided []map[protocol.NodeID][]string) {
	t.Helper()
	i := slices.IndexFunc(scenes(), func(s Scene) bool { return s.Name == name })
	if i < 0 {
		t.Fatalf("there is no scene %q", name)
	}
	s = scenes()[i]
	frames = all(t, s.Setup)
	if len(frames) != s.Steps+1 {
		t.Errorf("scene %s has %d steps, but its setup gives %d", name, s.Steps, len(frames)-1)
	}
	now := map[protocol.NodeID][]string{}
	for _, f := range frames {
		now = maps.Clone(now)
		for _, v := range f.Servers {
			now[v.ID] = v.Decided
		}
		decided = append(decided, now)
	}
	return s, frames, decided
}

// first returns the first frame from a step on that meets a condition.
func first(t *testing.T, frames []Frame, from int, want func(Frame) bool) Frame {
	t.Helper()
	i := slices.IndexFunc(frames[from:], want)
	if i < 0 {
		t.Fatalf("there is no such frame after step %d", from)
	}
	return frames[from+i]
}

// endsWith checks what all servers have decided at the end.
func endsWith(t *testing.T, decided []map[protocol.NodeID][]string, want ...string) {
	t.Helper()
	for id, list := range decided[len(decided)-1] {
		if !slices.Equal(list, want) {
			t.Errorf("server %d has decided %q", id, list)
		}
	}
}

func kind(k string) func(Frame) bool { return func(f Frame) bool { return f.Kind == k } }

func TestSceneNormalDecidesBothValues(t *testing.T) {
	_, _, decided := shownAt(t, "normal")
	endsWith(t, decided, "apple", "pear")
}

// reports returns the votes in the promises from a step on, up to the next leader.
func reports(t *testing.T, frames []Frame, from int) (votes []string) {
	for _, f := range frames[from:first(t, frames, from, kind("lead")).Step] {
		for _, m := range f.Sent {
			if m.Reports {
				votes = append(votes, m.Text)
			}
		}
	}
	return votes
}

func TestSceneLeaderLostMakesALeaderProposeAValueThatItNeverSaw(t *testing.T) {
	_, frames, decided := shownAt(t, "leader-lost")
	adopt := first(t, frames, 0, kind("adopt"))
	for _, f := range frames[:first(t, frames, 0, kind("lead")).Step] {
		for _, s := range f.Servers {
			if s.ID == adopt.Server && len(s.Votes)+len(s.Decided) > 0 {
				t.Errorf("at step %d the new leader has %+v", f.Step, s)
			}
		}
	}
	if got := reports(t, frames, 0); !slices.Equal(got, []string{"apple in 1.3"}) || !strings.Contains(adopt.Text, "wants “pear”, but must propose “apple”") {
		t.Errorf("the promises report %q; then: %s", got, adopt.Text)
	}
	if got := decided[len(decided)-1][adopt.Server]; !slices.Equal(got, []string{"apple", "pear"}) {
		t.Errorf("decided are %q", got)
	}
}

func TestSceneTwoVotesIsWonByTheHigherBallot(t *testing.T) {
	s, frames, decided := shownAt(t, "two-votes")
	if got := slices.Sorted(slices.Values(reports(t, frames, s.From))); !slices.Equal(got, []string{"apple in 1.4", "pear in 2.1"}) {
		t.Errorf("the promises report %q", got)
	}
	leader := first(t, frames, s.From, kind("adopt")).Server
	if got := decided[len(decided)-1][leader]; !slices.Equal(got, []string{"pear", "plum"}) {
		t.Errorf("decided are %q", got)
	}
}

func TestNoSceneRepeatsAPromiseOrTakesLongToItsFirstNote(t *testing.T) {
	for _, s := range scenes() {
		_, frames, _ := shownAt(t, s.Name)
		promised := map[string]bool{}
		for _, f := range frames {
			promise, _, _ := strings.Cut(f.Text, " It reports")
			if f.Kind == "promise" && promised[promise] {
				t.Errorf("scene %s, step %d: again: %s", s.Name, f.Step, promise)
			}
			promised[promise] = true
		}
		if steps := s.Notes[0].Step - s.From; steps < 1 || steps > 10 {
			t.Errorf("scene %s has its first note after %d steps", s.Name, steps)
		}
	}
}

func TestNoSceneRepeatsASentence(t *testing.T) {
	for _, s := range scenes() {
		_, frames, _ := shownAt(t, s.Name)
		stepOf := map[string]int{}
		for _, f := range frames[s.From:] {
			// A cluster comes to rest after each part of a scene.
			if step, repeated := stepOf[f.Text]; repeated && f.Kind != "quiet" {
				t.Errorf("scene %s, steps %d and %d: %s", s.Name, step, f.Step, f.Text)
			}
			stepOf[f.Text] = f.Step
		}
	}
}

func TestSceneMembersNamesTheNewServerInItsFirstVote(t *testing.T) {
	_, frames, _ := shownAt(t, "members")
	if got := first(t, frames, 0, kind("receive")).Text; !strings.Contains(got, "4 without a vote") {
		t.Error(got)
	}
}

func TestSceneRivalsHasARefusedLeader(t *testing.T) {
	_, frames, _ := shownAt(t, "rivals")
	first(t, frames, 0, func(f Frame) bool {
		return slices.ContainsFunc(f.Sent, func(m Message) bool { return m.Type == "Nack" })
	})
	leaders := map[protocol.NodeID]bool{}
	for _, f := range frames {
		if f.Kind == "lead" {
			leaders[f.Server] = true
		}
	}
	if len(leaders) < 2 {
		t.Errorf("the leaders were %v", leaders)
	}
}

func TestSceneMinorityDecidesNothing(t *testing.T) {
	s, frames, decided := shownAt(t, "minority")
	heal := first(t, frames, 0, kind("heal"))
	for _, id := range s.Setup.Actions[0].Groups[0] {
		if list := decided[heal.Step][id]; len(list) > 0 {
			t.Errorf("server %d of the minority has decided %q", id, list)
		}
	}
	endsWith(t, decided, "pear", "apple")
}

func TestSceneSnapshotInstallsOne(t *testing.T) {
	_, frames, decided := shownAt(t, "snapshot")
	restart := first(t, frames, 0, kind("restart"))
	first(t, frames, restart.Step, func(f Frame) bool {
		return slices.ContainsFunc(f.Sent, func(m Message) bool { return m.Type == "Checkpoint" })
	})
	last := decided[len(decided)-1]
	if !slices.Equal(last[1], last[2]) || !slices.Equal(last[2], last[3]) || len(last[1]) != shown {
		t.Errorf("the servers have decided %q", last)
	}
}

func TestSceneMembersChangesThem(t *testing.T) {
	s, frames, _ := shownAt(t, "members")
	members := map[protocol.NodeID]bool{}
	for _, f := range frames {
		for _, v := range f.Servers {
			members[v.ID] = v.Member
		}
	}
	removed := s.Setup.Actions[2].Server
	for id := protocol.NodeID(1); id <= 4; id++ {
		if members[id] != (id != removed) {
			t.Errorf("after %d was removed, server %d is a member: %t", removed, id, members[id])
		}
	}
}

func TestNotesComeAtStepsOfTheirScene(t *testing.T) {
	for _, s := range scenes() {
		for _, n := range s.Notes {
			if n.Step < 1 || n.Step > s.Steps {
				t.Errorf("scene %s has %d steps, and a note at step %d", s.Name, s.Steps, n.Step)
			}
		}
	}
}

func TestSceneElectionHasANewLeader(t *testing.T) {
	_, frames, _ := shownAt(t, "election")
	crash := first(t, frames, 0, kind("crash"))
	lead := first(t, frames, crash.Step, kind("lead"))
	if lead.Server == crash.Server || slices.ContainsFunc(frames[lead.Step+1:], kind("lead")) {
		t.Errorf("server %d leads after server %d has crashed, and another one later", lead.Server, crash.Server)
	}
}

func TestALeaderThatHearsOfNoVoteIsNotSaidToAdoptOne(t *testing.T) {
	p, _, err := Open(Setup{Seed: 1, Servers: 3})
	must(t, err)
	d := &director{play: p}
	leader, others := d.leader()
	d.submit(others[0], "apple")
	d.act(Action{Do: "cut", From: leader, To: others[0], OneWay: true})
	d.act(Action{Do: "cut", From: leader, To: others[1], OneWay: true})
	d.until("durable")
	d.act(Action{Do: "power", Server: leader})
	d.act(Action{Do: "campaign", Server: others[0]})
	d.until("lead")
	frames, _ := p.Step(20)
	for _, f := range frames {
		if f.Kind == "adopt" {
			t.Fatal(f.Text)
		} else if strings.Contains(f.Text, "asks all to vote for “apple”") {
			return
		}
	}
	t.Error("the new leader has not proposed its value")
}
