package play

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"
)

// Player answers the calls of a page, in JSON. The zero value is ready for use.
type Player struct {
	play   *Play
	search *search
}

// functions are the functions that a page may call, by name.
var functions = map[string]func(p *Player, in string) (any, error){
	"open": (*Player).open,
	"step": (*Player).step,
	"act":  (*Player).act,
	"find": (*Player).find,
}

// Functions returns the names that Call accepts.
func Functions() []string { return slices.Sorted(maps.Keys(functions)) }

// Call calls a function with an argument in JSON, and returns its result in JSON. A failure is
// an object with the field "error".
func (p *Player) Call(name, in string) string {
	result, err := functions[name](p, in)
	if err != nil {
		result = map[string]string{"error": err.Error()}
	}
	out, err := json.Marshal(result)
	if err != nil {
		panic(fmt.Sprintf("play: %v", err)) // the types above have no such values
	}
	return string(out)
}

// opened is the result of open.
type opened struct {
	Frames []Frame     `json:"frames"`
	Rules  []Rule      `json:"rules"`
	Breaks []Breakable `json:"breaks"`
	Scenes []Scene     `json:"scenes"`
}

func (p *Player) open(in string) (any, error) {
	var s Setup
	if err := json.Unmarshal([]byte(in), &s); err != nil {
		return nil, fmt.Errorf("the setup cannot be read: %w", err)
	}
	play, first, err := Open(s)
	if err != nil {
		return nil, err
	}
	if p.play != nil {
		p.play.stage.Close()
	}
	p.play = play
	return opened{[]Frame{first}, rules(), breaks, scenes()}, nil
}

// stepped is the result of step and act.
type stepped struct {
	Frames []Frame `json:"frames"`
	End    string  `json:"end"`
}

// errClosed is returned before a run was opened.
var errClosed = errors.New("no run is open: call open first")

// maxSteps is the largest number of steps in one call.
const maxSteps = 10_000

func (p *Player) step(in string) (any, error) {
	var n int
	if err := json.Unmarshal([]byte(in), &n); err != nil || n < 1 || n > maxSteps {
		return nil, fmt.Errorf("step(%s): want a number from 1 to %d", in, maxSteps)
	}
	if p.play == nil {
		return nil, errClosed
	}
	frames, end := p.play.Step(n)
	return stepped{Frames: append([]Frame{}, frames...), End: end}, nil
}

func (p *Player) act(in string) (any, error) {
	var a Action
	if err := json.Unmarshal([]byte(in), &a); err != nil {
		return nil, fmt.Errorf("the action cannot be read: %w", err)
	}
	if p.play == nil {
		return nil, errClosed
	}
	frames, err := p.play.Act(a)
	return stepped{Frames: frames}, err
}

// searched is the result of find. Setup and Steps are set when the search has ended.
type searched struct {
	Tried int    `json:"tried"`
	Setup *Setup `json:"setup,omitempty"`
	Steps int    `json:"steps,omitempty"`
}

// searchFor is how long a call of find takes, so that the page stays alive.
const searchFor = 40 * time.Millisecond

// find continues the search for a run in which two servers disagree. Another rule or number of
// servers starts a new search, as does a call after the end.
func (p *Player) find(in string) (any, error) {
	var s Setup
	if err := json.Unmarshal([]byte(in), &s); err != nil {
		return nil, fmt.Errorf("the search cannot be read: %w", err)
	}
	if s.Break == "" {
		return nil, errors.New("name the rule to switch off, in the field break")
	}
	if p.search == nil || !reflect.DeepEqual(p.search.setup, s) {
		if _, _, err := Open(s); err != nil {
			return nil, err
		}
		p.search = &search{setup: s}
	}
	for begun := time.Now(); time.Since(begun) < searchFor; {
		if x := p.search; x.step() {
			p.search = nil
			return searched{x.tried, &x.result, x.steps}, nil
		}
	}
	return searched{Tried: p.search.tried}, nil
}
