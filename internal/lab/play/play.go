package play

import (
	"errors"
	"fmt"
	"time"

	"paxos/internal/lab/sim"
	"paxos/protocol"
)

// Setup determines a run.
type Setup struct {
	Seed    uint64   `json:"seed"`
	Servers int      `json:"servers"`
	Break   string   `json:"break"`
	Actions []Action `json:"actions"`
	// Simulator, if not nil, makes it a run of 'paxos sim' with its own servers, faults and clients.
	// Then there are no actions.
	Simulator *Simulator `json:"simulator,omitempty"`
}

// Simulator has the options of a run of the simulator; see sim.Options.
type Simulator struct {
	Steps   int      `json:"steps,omitempty"`
	Shape   string   `json:"shape,omitempty"`
	Faults  []string `json:"faults"` // null: all
	Without []int    `json:"without,omitempty"`
}

// Play is a run in progress.
type Play struct {
	stage     *sim.Stage
	actions   []Action // of the setup, not yet taken
	step      int      // number of the last frame that was returned
	ready     []Frame
	story     story
	end       string
	violation *Violation // two servers disagree
	caused    bool       // a frame has shown what the rule that is switched off forbids
}

// The numbers of servers that a run may have.
const (
	minServers = 3
	maxServers = 7
)

// Open starts a cluster, lets it elect a leader, and returns the run with its frame 0.
func Open(s Setup) (*Play, Frame, error) {
	if s.Simulator != nil {
		return replay(s)
	}
	if s.Servers < minServers || s.Servers > maxServers {
		return nil, Frame{}, fmt.Errorf("%d servers: choose %d to %d", s.Servers, minServers, maxServers)
	}
	for i, a := range s.Actions {
		if a.Step < 0 || i > 0 && a.Step < s.Actions[i-1].Step {
			return nil, Frame{}, fmt.Errorf("action %d (%s) comes at step %d: sort the actions by step", i+1, a.Do, a.Step)
		}
	}
	p := &Play{stage: sim.NewStage(s.Seed, s.Servers), actions: s.Actions}
	p.story = newStory(p.stage)
	if err := p.prepare(s.Servers); err != nil {
		return nil, Frame{}, err
	}
	if s.Break != "" {
		if err := p.stage.Break(s.Break); err != nil {
			return nil, Frame{}, err
		}
	}
	p.story.broken = s.Break
	p.story.founders = s.Servers
	return p, p.story.frame(0, "start", 0, "%d servers run, and one of them leads. Submit a value, or stop a server.", len(p.stage.Servers())), nil
}

// replay returns a run of the simulator.
func replay(s Setup) (*Play, Frame, error) {
	if len(s.Actions) > 0 || s.Break != "" {
		return nil, Frame{}, errors.New("a run of the simulator has no actions, and breaks no rule")
	}
	stage, err := sim.Replay(sim.Options{Seed: s.Seed, Steps: s.Simulator.Steps, Shape: s.Simulator.Shape, Faults: s.Simulator.Faults, Without: s.Simulator.Without})
	if err != nil {
		return nil, Frame{}, err
	}
	p := &Play{stage: stage, story: newStory(stage)}
	p.story.replay = true
	return p, p.story.frame(0, "start", 0, "This is run %d of the simulator, with random faults and clients. It ends if a check fails.", s.Seed), nil
}

// prepare starts the servers and waits until each of them has a command in the list. So a leader is
// elected and all sessions are open when the first frame appears.
func (p *Play) prepare(servers int) error {
	for id := range servers {
		if err := p.stage.Start(protocol.NodeID(id + 1)); err != nil {
			return err
		}
	}
	for id := range servers {
		if _, err := p.stage.Submit(protocol.NodeID(id+1), nil); err != nil {
			return err
		}
	}
	for settled := false; !settled; {
		p.story.prologue(p.stage.Next())
		if err := p.stage.Err(); err != nil {
			return err
		}
		settled = p.story.answered == servers
		for _, s := range p.stage.Servers() {
			settled = settled && s.Applied == p.story.base
		}
	}
	return nil
}

// The cluster counts as idle when nothing of interest happens for quietFor. An election may be put
// off for longer.
const (
	quietFor           = 800 * time.Millisecond
	quietWithoutLeader = 2 * time.Second
)

// Step returns up to n more frames, and why the run cannot continue, if so. An idle cluster
// returns a last frame that shows this, and then none until the next action.
func (p *Play) Step(n int) (frames []Frame, end string) {
	for len(frames) < n {
		if len(p.actions) > 0 && (p.actions[0].Step <= p.step || p.story.quiet) {
			a := p.actions[0]
			p.actions = p.actions[1:]
			if err := p.act(a); err != nil {
				p.end = fmt.Sprintf("The action %q at step %d is not possible: %v.", a.Do, a.Step, err)
			}
		}
		if len(p.ready) == 0 && !p.advance() {
			return frames, p.end
		}
		frames = append(frames, p.next())
	}
	return frames, ""
}

// next returns the next ready frame.
func (p *Play) next() Frame {
	f := p.ready[0]
	p.ready = p.ready[1:]
	p.step++
	f.Step = p.step
	p.caused = p.caused || f.Cause
	if f.Violation != nil {
		p.violation, p.ready = f.Violation, nil
		p.end = "A rule is violated, so the run ends here. Go back to an earlier step to try something else."
	}
	return f
}

// advance runs the cluster until there is a frame. It returns false if there is none to come.
func (p *Play) advance() bool {
	if p.end != "" || p.story.quiet {
		return false
	}
	for begun := p.stage.Now(); len(p.ready) == 0; {
		events := p.stage.Next()
		p.ready = p.story.narrate(events)
		if err := p.stage.Err(); err != nil {
			p.ready = append(p.ready, p.story.failed(err))
			return true
		}
		if p.stage.Ended() {
			p.end = "The run has ended, and all checks have passed."
			return len(p.ready) > 0
		}
		if past := p.stage.Now() - begun; !p.story.replay && past > quietFor && len(p.ready) == 0 && (past > quietWithoutLeader || p.story.led()) {
			p.ready = append(p.ready, p.story.idle())
		}
	}
	return true
}

// Act takes an action after the last returned frame, and returns the frames up to it.
func (p *Play) Act(a Action) ([]Frame, error) {
	if p.end != "" {
		return nil, errors.New(p.end)
	}
	if err := p.act(a); err != nil {
		return nil, err
	}
	var frames []Frame
	for len(p.ready) > 0 {
		frames = append(frames, p.next())
	}
	return frames, nil
}
