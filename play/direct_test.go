package play

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"testing"

	"paxos/protocol"
)

var update = flag.Bool("update", false, "write scenes.json")

// TestScenesAreUpToDate compares scenes.json with the scenes that the directions below give:
// go test ./play -run TestScenesAreUpToDate -update
func TestScenesAreUpToDate(t *testing.T) {
	now, err := json.MarshalIndent(directed(), "", "\t")
	must(t, err)
	now = append(now, '\n')
	if *update {
		must(t, os.WriteFile("scenes.json", now, 0o644))
		return
	}
	if !bytes.Equal(now, scenesText) {
		t.Error("scenes.json is out of date: run this test with -update")
	}
}

// directed follows the directions, to find out at which step each action and note comes.
func directed() (all []Scene) {
	for _, s := range directions {
		d := &director{scene: Scene{Name: s.name, Title: s.title, Text: s.text, Setup: Setup{Seed: 1, Servers: s.servers, Actions: []Action{}}}}
		var err error
		if d.play, _, err = Open(d.scene.Setup); err != nil {
			panic(fmt.Sprintf("play: scene %s: %v", s.name, err))
		}
		s.direct(d)
		d.scene.Steps = d.play.step
		all = append(all, d.scene)
	}
	return all
}

// director plays a scene and writes it down.
type director struct {
	scene Scene
	play  *Play
}

func (d *director) act(a Action) {
	a.Step = d.play.step
	if _, err := d.play.Act(a); err != nil {
		panic(fmt.Sprintf("play: scene %s, step %d: %s: %v", d.scene.Name, a.Step, a.Do, err))
	}
	d.scene.Setup.Actions = append(d.scene.Setup.Actions, a)
}

func (d *director) submit(to protocol.NodeID, values ...string) {
	for _, v := range values {
		d.act(Action{Do: "submit", Server: to, Value: v})
	}
}

// note adds a text to the next step.
func (d *director) note(text string) {
	d.scene.Notes = append(d.scene.Notes, Note{d.play.step + 1, text})
}

// until continues to the next frame of a kind, and to the end if there is none.
func (d *director) until(kind string) {
	for {
		frames, _ := d.play.Step(1)
		if len(frames) == 0 || frames[0].Kind == kind {
			return
		}
	}
}

// rest continues until nothing is left to do.
func (d *director) rest() { d.until("quiet") }

// leader returns the server that leads, and the others.
func (d *director) leader() (leader protocol.NodeID, others []protocol.NodeID) {
	for _, s := range d.play.stage.Servers() {
		switch {
		case s.Leads:
			leader = s.ID
		case s.Up:
			others = append(others, s.ID)
		}
	}
	return leader, others
}

var directions = []struct {
	name, title, text string
	servers           int
	direct            func(d *director)
}{
	{"normal", "A value is decided", "One server leads. It asks the others to vote for a value. When a majority has the value on disk, it is decided.", 3, func(d *director) {
		leader, others := d.leader()
		d.submit(leader, "apple")
		d.note("The leader asks for votes. It votes itself, too.")
		d.until("durable")
		d.note("A vote counts only when it is on disk: a server that forgets its vote could vote for something else.")
		d.until("decide")
		d.note("Two of three servers have voted, so every later leader will find this value. It can never change.")
		d.rest()
		d.note("A client may use any server. The others pass values on to the leader.")
		d.submit(others[0], "pear")
		d.rest()
	}},
	{"election", "A leader is elected", "Without its leader, a cluster decides nothing. After a fraction of a second, another server asks for promises, and leads when it has those of a majority.", 3, func(d *director) {
		leader, _ := d.leader()
		d.act(Action{Do: "crash", Server: leader})
		d.note("The server that loses patience first asks whether it has a chance. So it does not disturb a leader that others still hear.")
		d.until("send")
		d.until("durable")
		d.note("A promise counts only when it is on disk. Two of three are enough, because any two majorities have a server in common.")
		d.rest()
	}},
	{"leader-lost", "The leader is lost with a value in flight", "The leader fails when only one other server has the value. The next leader must not lose it, because it may be decided.", 3, func(d *director) {
		leader, others := d.leader()
		d.act(Action{Do: "cut", From: leader, To: others[1]})
		d.submit(leader, "apple")
		d.until("send")
		d.note("The leader fails while the value is in flight.")
		d.act(Action{Do: "crash", Server: leader})
		d.until("durable")
		d.note("One server has voted. It cannot know whether the old leader has voted, too: then the value is decided.")
		d.until("lead")
		d.note("The new leader has promises of a majority. One of them reports the vote, so the leader proposes the same value.")
		d.until("decide")
		d.rest()
		d.note("The service continues with two servers of three.")
		d.submit(others[0], "pear")
		d.rest()
		d.note("The old leader returns, and learns what it has missed.")
		d.act(Action{Do: "restart", Server: leader})
		d.act(Action{Do: "heal", From: leader, To: others[1]})
		d.rest()
	}},
	{"rivals", "Two servers want to lead", "Nothing prevents two servers from leading at once. Ballots keep that safe: the higher one wins, and a server that has promised it refuses the lower one.", 3, func(d *director) {
		leader, others := d.leader()
		d.submit(leader, "apple")
		d.note("Another server wants to lead, while the leader is at work.")
		d.act(Action{Do: "campaign", Server: others[0]})
		d.until("lead")
		d.note("It leads with a higher ballot. Those who promised it refuse the old leader.")
		d.submit(leader, "pear")
		d.rest()
		d.note("And back again. Each change costs time, but never a value.")
		d.act(Action{Do: "campaign", Server: leader})
		d.submit(others[0], "plum")
		d.rest()
	}},
	{"minority", "A minority must not decide", "The network is divided. On the smaller side there is still a leader, but it cannot get the votes of a majority.", 5, func(d *director) {
		leader, others := d.leader()
		minority := []protocol.NodeID{leader, others[0]}
		d.act(Action{Do: "partition", Groups: [][]protocol.NodeID{minority}})
		d.note("This value gets two votes of five. It is not decided.")
		d.submit(leader, "apple")
		d.until("lead")
		d.note("The larger side has a leader of its own, and continues.")
		d.submit(others[1], "pear")
		d.rest()
		d.note("The sides are connected again. The smaller one learns what was decided, and its own value gets the next free place.")
		d.act(Action{Do: "healall"})
		d.rest()
	}},
	{"snapshot", "Catch up from a checkpoint", "Servers delete votes that they no longer need. One that was away for long gets a checkpoint instead.", 3, func(d *director) {
		leader, others := d.leader()
		away := others[1]
		d.act(Action{Do: "crash", Server: away})
		d.note("While one server is away, the others decide many values.")
		for i := range 20 {
			d.submit(leader, fmt.Sprint("v", i+1))
			d.until("answer")
		}
		d.rest()
		d.note("The server returns. The others have deleted the votes that it has missed.")
		d.act(Action{Do: "restart", Server: away})
		d.rest()
	}},
	{"members", "Servers join and leave", "The members are decided like any value. So all servers agree on who may vote.", 3, func(d *director) {
		leader, _ := d.leader()
		d.act(Action{Do: "add"})
		d.rest()
		d.note("It has a copy of the list, and votes. Three of four votes are a majority now.")
		d.submit(leader, "apple")
		d.rest()
		d.note("The leader itself is to leave. Another server takes over.")
		d.act(Action{Do: "remove", Server: leader})
		d.rest()
		_, others := d.leader()
		d.submit(others[0], "pear")
		d.rest()
	}},
}
