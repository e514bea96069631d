package play

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"

	"paxos/protocol"
)

var update = flag.Bool("update", false, "write scenes.json")

// TestScenesAreUpToDate compares scenes.json with the scenes that the directions below give:
// go test ./internal/lab/play -run TestScenesAreUpToDate -update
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

// noteHere adds a text to the last step.
func (d *director) noteHere(text string) {
	d.scene.Notes = append(d.scene.Notes, Note{d.play.step, text})
}

// untilReport continues to the next promise that reports a vote.
func (d *director) untilReport() {
	d.untilFrame(func(f Frame) bool { return slices.ContainsFunc(f.Sent, func(m Message) bool { return m.Reports }) })
}

// until continues to the next frame of a kind, and to the end if there is none.
func (d *director) until(kind string) { d.untilFrame(func(f Frame) bool { return f.Kind == kind }) }

func (d *director) untilFrame(is func(Frame) bool) {
	for {
		frames, _ := d.play.Step(1)
		if len(frames) == 0 || is(frames[0]) {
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
	{"normal", "A value is decided", "The servers agree on a list, one instance after the other. One server leads, and asks the others to vote for a value.", 3, func(d *director) {
		leader, others := d.leader()
		d.submit(leader, "apple")
		d.note("The leader is the proposer: it asks for votes. Every server is an acceptor, so the leader votes, too.")
		d.until("durable")
		d.noteHere("A vote counts only when it is on disk: a server that forgets its vote could vote for something else.")
		d.until("decide")
		d.noteHere("Every server is also a learner. The outlined majority has voted, so every later leader will find this value. It can never change.")
		d.rest()
		d.note("A client may use any server. The others pass values on to the leader.")
		d.submit(others[0], "pear")
		d.rest()
	}},
	{"election", "A leader is elected", "Without its leader, a cluster decides nothing. After a fraction of a second, another server asks for promises, and leads when it has those of a majority.", 3, func(d *director) {
		leader, _ := d.leader()
		d.act(Action{Do: "power", Server: leader})
		d.noteHere("Each heartbeat of the leader has refilled the timers of the others. Without it, they run out, after random times.")
		d.until("send")
		d.noteHere("The first server to time out asks whether it has a chance. So it does not disturb a leader that others still hear.")
		d.until("send")
		d.until("send")
		d.noteHere("It starts a new ballot. A ballot is a round and the number of the server: 2.1 is round 2 of server 1, and is above 1.3.")
		d.until("promise")
		d.until("promise")
		d.noteHere("A promise counts only when it is on disk. Two of three are enough, because any two majorities have a server in common.")
		d.rest()
	}},
	{"leader-lost", "Why Paxos is safe", "A value is decided, and the only server that knows it fails. The next leader wants another value. What stops it from deciding that one at the same instance?", 3, func(d *director) {
		leader, others := d.leader()
		next, voter := others[0], others[1]
		d.act(Action{Do: "cut", From: leader, To: next})
		d.submit(leader, "apple")
		d.until("send")
		d.act(Action{Do: "cut", From: leader, To: voter, OneWay: true})
		d.until("answer")
		d.noteHere("Two of three servers have voted for “apple”, so it is decided, and a client relies on that. But only the leader knows it.")
		d.act(Action{Do: "power", Server: leader})
		d.submit(next, "pear")
		d.act(Action{Do: "campaign", Server: next})
		d.noteHere("The next leader has never seen “apple”, and wants “pear”. First it needs the promises of a majority.")
		d.untilReport()
		d.noteHere("A promise reports the votes of its server. This one carries “apple” to the next leader.")
		d.until("adopt")
		d.noteHere("Any two majorities share a server, so a decided value is always reported. The leader must propose it. This is rule 5, which makes Paxos safe.")
		d.rest()
		d.noteHere("“apple” has kept its instance, and “pear” has the next one. Replay the scene without rule 5 to see the difference.")
	}},
	{"two-votes", "The higher ballot wins", "Two leaders have failed, each after voting for a value of its own at instance 1. A third leader will hear of both votes. Which one must it propose?", 5, func(d *director) {
		first, others := d.leader()
		// The servers of each majority are neighbours on the stage, so that the outlines do not cross.
		second, third := others[0], others[3]
		d.act(Action{Do: "partition", Groups: [][]protocol.NodeID{{first}}})
		d.submit(first, "apple")
		d.until("durable")
		d.act(Action{Do: "power", Server: first})
		d.act(Action{Do: "campaign", Server: second})
		d.until("lead")
		d.rest()
		d.act(Action{Do: "partition", Groups: [][]protocol.NodeID{{second}}})
		d.submit(second, "pear")
		d.until("durable")
		for _, id := range []protocol.NodeID{second, others[1], others[2]} {
			d.act(Action{Do: "power", Server: id})
		}
		d.act(Action{Do: "healall"})
		d.act(Action{Do: "restart", Server: first})
		d.act(Action{Do: "restart", Server: second})
		d.scene.From = d.play.step
		d.submit(third, "plum")
		d.act(Action{Do: "campaign", Server: third})
		d.untilReport()
		d.untilReport()
		d.noteHere("The promises report two different votes. For all that this server knows, the stopped servers have voted for one of them, too.")
		d.until("adopt")
		d.noteHere("“pear” has the higher ballot, and may be decided. “apple” cannot be: the leader of ballot 2.1 would have had to propose it.")
		d.rest()
	}},
	{"rivals", "Two servers want to lead", "Nothing prevents two servers from leading at once. Ballots keep that safe: the higher one wins, and a server that has promised it refuses the lower one.", 3, func(d *director) {
		leader, others := d.leader()
		d.submit(leader, "apple")
		d.note("Another server wants to lead, while the leader is at work.")
		d.act(Action{Do: "campaign", Server: others[0]})
		d.until("lead")
		d.noteHere("It leads with a higher ballot. Those who promised it refuse the old leader.")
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
		d.noteHere("The larger side has a leader of its own, and continues.")
		d.submit(others[1], "pear")
		d.rest()
		d.note("The sides are connected again. The smaller one learns what was decided, and its own value gets the next free place.")
		d.act(Action{Do: "healall"})
		d.rest()
	}},
	{"snapshot", "Catch up from a checkpoint", "While one server was away, the others have decided 20 values. They have saved the list in a checkpoint, and deleted their votes for it.", 3, func(d *director) {
		leader, others := d.leader()
		away := others[1]
		d.act(Action{Do: "crash", Server: away})
		for i := range 20 {
			d.submit(leader, fmt.Sprint("v", i+1))
			d.until("answer")
		}
		d.rest()
		d.scene.From = d.play.step
		d.act(Action{Do: "restart", Server: away})
		d.until("snapshot")
		d.noteHere("The server asks for what it has missed. The votes are gone, so it gets the checkpoint.")
		d.rest()
	}},
	{"members", "Servers join and leave", "The members are decided like any value. So all servers agree on who may vote.", 3, func(d *director) {
		leader, _ := d.leader()
		d.act(Action{Do: "add"})
		d.until("send")
		d.noteHere("The new server first joins without a vote. When it has a copy of the list, a second decision lets it vote.")
		d.rest()
		d.note("It has a copy of the list, and votes. A majority is three votes of four.")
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
