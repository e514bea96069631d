package play

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"paxos/protocol"
)

// Action is something that a person does to the cluster. The fields after Do are its arguments.
type Action struct {
	Step    int                 `json:"step"` // number of the last frame before it
	Do      string              `json:"do"`
	Server  protocol.NodeID     `json:"server,omitempty"`
	Value   string              `json:"value,omitempty"`
	From    protocol.NodeID     `json:"from,omitempty"`
	To      protocol.NodeID     `json:"to,omitempty"`
	OneWay  bool                `json:"oneway,omitempty"` // only messages From To
	Groups  [][]protocol.NodeID `json:"groups,omitempty"`
	Factor  int                 `json:"factor,omitempty"`
	Message int                 `json:"message,omitempty"` // its ID
}

// actions are the implementations, by the names in Action.Do. They return the kind and the
// sentence of the frame that shows the action.
var actions = map[string]func(p *Play, a Action) (kind, text string, err error){
	"submit": (*Play).submit,
	"crash": func(p *Play, a Action) (string, string, error) {
		return "crash", fmt.Sprintf("The process of server %d is killed. What it has written stays on its disk.", a.Server), p.stage.Kill(a.Server)
	},
	"power": func(p *Play, a Action) (string, string, error) {
		err := p.stage.CutPower(a.Server)
		if err == nil {
			p.story.powerLost(a.Server)
		}
		return "crash", fmt.Sprintf("Server %d loses power, and everything that was not durable.", a.Server), err
	},
	"restart": func(p *Play, a Action) (string, string, error) {
		return "restart", fmt.Sprintf("Server %d starts, and reads its promise and votes from its disk.", a.Server), p.stage.Start(a.Server)
	},
	"pause": func(p *Play, a Action) (string, string, error) {
		return "crash", fmt.Sprintf("Server %d is paused. For the others, it is as if it had crashed.", a.Server), p.stage.Pause(a.Server)
	},
	"resume": func(p *Play, a Action) (string, string, error) {
		return "restart", fmt.Sprintf("Server %d continues where it was paused.", a.Server), p.stage.Resume(a.Server)
	},
	"cut": func(p *Play, a Action) (string, string, error) {
		if a.OneWay {
			return "cut", fmt.Sprintf("Messages from server %d no longer reach server %d.", a.From, a.To), p.stage.Cut(a.From, a.To)
		}
		return "cut", fmt.Sprintf("The link between servers %d and %d is cut.", a.From, a.To), p.bothWays(a, p.stage.Cut)
	},
	"heal": func(p *Play, a Action) (string, string, error) {
		return "heal", fmt.Sprintf("Messages from server %d reach server %d again.", a.From, a.To), p.bothWays(a, p.stage.Heal)
	},
	"partition": (*Play).partition,
	"healall": func(p *Play, _ Action) (string, string, error) {
		return "heal", connected, p.links(p.stage.Heal)
	},
	"slowdisk": func(p *Play, a Action) (string, string, error) {
		return "slow", fmt.Sprintf("The disk of server %d takes %s.", a.Server, howLong(a.Factor)), p.stage.SlowDisk(a.Server, a.Factor)
	},
	"slowlink": func(p *Play, a Action) (string, string, error) {
		slow := func(from, to protocol.NodeID) error { return p.stage.SlowLink(from, to, a.Factor) }
		return "slow", fmt.Sprintf("Messages between servers %d and %d take %s.", a.From, a.To, howLong(a.Factor)), p.bothWays(a, slow)
	},
	"drop": func(p *Play, a Action) (string, string, error) {
		return "cut", fmt.Sprintf("The %s is lost.", p.story.flying[a.Message]), p.stage.Drop(a.Message)
	},
	"delay": func(p *Play, a Action) (string, string, error) {
		return "slow", fmt.Sprintf("The %s is delayed by %v. Later messages can overtake it.", p.story.flying[a.Message], delay), p.stage.Delay(a.Message, delay)
	},
	"campaign": func(p *Play, a Action) (string, string, error) {
		return "campaign", fmt.Sprintf("Server %d tries to become the leader.", a.Server), p.stage.Campaign(a.Server)
	},
	"add": func(p *Play, _ Action) (string, string, error) {
		return "member", "A new server is to join. The members decide on that as on any value.", p.stage.AddServer()
	},
	"remove": func(p *Play, a Action) (string, string, error) {
		return "member", fmt.Sprintf("Server %d is to leave. The members decide on that as on any value.", a.Server), p.stage.RemoveServer(a.Server)
	},
}

// delay is ten times as long as a message takes.
const delay = 5 * time.Millisecond

// act takes an action, and adds its frame to those that are ready.
func (p *Play) act(a Action) error {
	do := actions[a.Do]
	if do == nil {
		return fmt.Errorf("there is no action %q", a.Do)
	}
	if _, shown := p.story.flying[a.Message]; a.Message != 0 && !shown {
		return errors.New("the message is not in flight any more")
	}
	var cause string
	if a.Do == "power" {
		cause = p.story.forgetsVote(a.Server)
	}
	kind, text, err := do(p, a)
	if err != nil {
		return err
	}
	if a.Do != "submit" {
		p.story.links++
	}
	events := p.stage.Take()
	if a.Do == "drop" { // it disappears in this frame
		p.story.take(events[0])
	}
	f := p.story.frame(a.Server, kind, 0, "%s", text)
	f.Note = cause
	f.Cause = cause != ""
	p.ready = append(p.ready, f)
	p.ready = append(p.ready, p.story.narrate(events)...)
	return nil
}

// maxValue is the longest value that may be submitted, in bytes.
const maxValue = 200

func (p *Play) submit(a Action) (kind, text string, err error) {
	if a.Value == "" || len(a.Value) > maxValue {
		return "", "", fmt.Errorf("a value has 1 to %d bytes, and this one has %d", maxValue, len(a.Value))
	}
	number, err := p.stage.Submit(a.Server, []byte(a.Value))
	if err == nil {
		p.story.values = append(p.story.values, value{Value: Value{a.Value, "submitted"}, call: number, server: a.Server})
	}
	return "submit", fmt.Sprintf("A client gives “%s” to server %d.", a.Value, a.Server), err
}

// bothWays calls do for the action's link, in both directions unless it is for one only.
func (p *Play) bothWays(a Action, do func(from, to protocol.NodeID) error) error {
	err := do(a.From, a.To)
	if err == nil && !a.OneWay {
		err = do(a.To, a.From)
	}
	return err
}

// links calls do for each direction between two servers.
func (p *Play) links(do func(from, to protocol.NodeID) error) error {
	servers := p.stage.Servers()
	for _, from := range servers {
		for _, to := range servers {
			if from.ID == to.ID || from.Gone || to.Gone {
				continue
			}
			if err := do(from.ID, to.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// partition cuts the links between the groups, and heals those within. Servers that are in no
// group form one more.
func (p *Play) partition(a Action) (kind, text string, err error) {
	groupOf := map[protocol.NodeID]int{} // from 1
	for i, g := range a.Groups {
		for _, id := range g {
			if groupOf[id] != 0 {
				return "", "", fmt.Errorf("server %d is named twice", id)
			}
			groupOf[id] = i + 1
		}
	}
	groups := make([][]protocol.NodeID, len(a.Groups)+1)
	named := 0
	for _, s := range p.stage.Servers() {
		if groupOf[s.ID] != 0 {
			named++
		}
		groups[groupOf[s.ID]] = append(groups[groupOf[s.ID]], s.ID)
	}
	if named < len(groupOf) {
		return "", "", errors.New("a group names a server that does not exist")
	}
	var parts []string
	for _, g := range groups {
		if len(g) > 0 {
			parts = append(parts, numbers(g))
		}
	}
	kind, text = "cut", "The network is divided: "+strings.Join(parts, " | ")+"."
	if len(parts) < 2 {
		kind, text = "heal", connected
	}
	return kind, text, p.links(func(from, to protocol.NodeID) error {
		if groupOf[from] == groupOf[to] {
			return p.stage.Heal(from, to)
		}
		return p.stage.Cut(from, to)
	})
}

const connected = "All servers are connected again."

// howLong describes a time that is factor times the usual one.
func howLong(factor int) string {
	if factor == 1 {
		return "the usual time"
	}
	return fmt.Sprintf("%d times as long as usual", factor)
}
