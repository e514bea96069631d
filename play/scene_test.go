package play

import (
	"maps"
	"slices"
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

func TestSceneLeaderLostKeepsTheValueInFlight(t *testing.T) {
	s, frames, decided := shownAt(t, "leader-lost")
	crash := first(t, frames, 0, kind("crash"))
	for id, list := range decided[crash.Step] {
		if len(list) > 0 {
			t.Errorf("server %d has decided %q before the leader failed", id, list)
		}
	}
	if lead := first(t, frames, crash.Step, kind("lead")); lead.Server == crash.Server || lead.Server == s.Setup.Actions[1].Server {
		t.Errorf("server %d leads after its own crash", lead.Server)
	}
	endsWith(t, decided, "apple", "pear")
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

func TestSceneLeaderLostProposesTheValueAgain(t *testing.T) {
	_, frames, decided := shownAt(t, "leader-lost")
	lead := first(t, frames, 0, kind("lead"))
	for id, list := range decided[lead.Step] {
		if len(list) > 0 {
			t.Errorf("server %d has decided %q before there is a new leader", id, list)
		}
	}
	first(t, frames, lead.Step, func(f Frame) bool {
		return slices.ContainsFunc(f.Sent, func(m Message) bool { return m.Type == "Accept" && m.Text == "apple" })
	})
}
