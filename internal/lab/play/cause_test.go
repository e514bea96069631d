package play

import (
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/sim"
	"paxos/protocol"
)

// own is a run in which a user acts.
type own struct {
	*director
	frames []Frame
}

func ownRun(t *testing.T, servers int, broken string) *own {
	p, _, err := Open(Setup{Seed: 1, Servers: servers, Break: broken})
	must(t, err)
	return &own{director: &director{play: p}}
}

// do takes actions, each when nothing is left to do after the previous one.
func (o *own) do(t *testing.T, actions ...Action) {
	t.Helper()
	for _, a := range actions {
		frames, err := o.play.Act(a)
		must(t, err)
		o.frames = append(o.frames, frames...)
		o.untilFrame(func(f Frame) bool {
			o.frames = append(o.frames, f)
			return f.Kind == "quiet" || len(o.frames) > 2000
		})
	}
}

func (o *own) notes(phrase string) (frames []Frame) {
	for _, f := range o.frames {
		if strings.Contains(f.Note, phrase) {
			frames = append(frames, f)
		}
	}
	return frames
}

// Rule 13: the old voters govern the instances just after a change.
func TestDuringAChangeAMajorityIsOneOfTheOldVoters(t *testing.T) {
	o := ownRun(t, 4, "")
	leader, others := o.leader()
	o.act(Action{Do: "remove", Server: others[0]})
	for len(o.play.stage.Voters(latest)) == 4 {
		o.play.stage.Next()
	}
	s := &o.play.story
	two := []protocol.NodeID{leader, others[1]}
	if s.isMajority(two, s.base+2) || !s.isMajority(two, s.base+2+protocol.Alpha) {
		t.Errorf("%v must be no majority of the four old voters, but one of the three new ones", two)
	}
	x := &election{from: 2}
	for _, id := range two {
		s.addPromise(x, id)
	}
	if x.complete {
		t.Errorf("the promises of %v are enough", two)
	}
}

func TestWithoutRule4OnlyAServerThatCountsIsBlamed(t *testing.T) {
	o := ownRun(t, 3, sim.BreakCountMessages)
	leader, others := o.leader()
	for _, id := range others {
		o.act(Action{Do: "crash", Server: id})
	}
	o.submit(leader, "apple")
	o.untilFrame(func(f Frame) bool { return f.Cause })
	o.do(t, Action{Do: "restart", Server: others[0]})
	if !slices.ContainsFunc(o.frames, kind("apply")) {
		t.Fatal("no server has learned the value from another")
	}
	for _, f := range o.notes("counts one vote twice") {
		t.Errorf("step %d, of the kind %s: %s", f.Step, f.Kind, f.Note)
	}
}

func TestARestartEndsAnElectionEvenIfItsBallotIsUsedAgain(t *testing.T) {
	o := ownRun(t, 3, sim.BreakReuseBallot)
	_, others := o.leader()
	id := others[0]
	o.do(t, Action{Do: "campaign", Server: id})
	before := o.play.story.quorums.elections[id]
	o.act(Action{Do: "crash", Server: id})
	o.act(Action{Do: "restart", Server: id})
	o.until("lead")
	if after := o.play.story.quorums.elections[id]; after.ballot != before.ballot || after == before {
		t.Errorf("want a new election with the same ballot: %+v, then %+v", before, after)
	}
}

// Only the disks of the first servers have a cache that a power failure empties.
func TestWithoutRule1AnAddedServerForgetsNothing(t *testing.T) {
	o := ownRun(t, 3, sim.BreakEarlyReply)
	leader, _ := o.leader()
	o.do(t, Action{Do: "add"}, Action{Do: "submit", Server: leader, Value: "apple"})
	decided := len(o.play.story.actor(4).decided)
	o.do(t, Action{Do: "power", Server: 4})
	if left := len(o.play.story.actor(4).decided); decided == 0 || left != decided || len(o.notes("forgets")) > 0 {
		t.Errorf("%d of %d decisions are left; notes: %v", left, decided, o.notes("forgets"))
	}
}
