package play

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"paxos/internal/lab/sim"
	"paxos/protocol"
)

// search looks for a short run in which two servers disagree although only one rule is switched
// off. It tries random runs, and then leaves out actions and steps of the first one that it finds.
type search struct {
	setup  Setup // Break and Servers
	tried  int
	found  *script // the shortest one; nil: none yet
	result Setup   // of found
	steps  int     // of found
	next   int     // number of the next change to try on found
}

// script is a run with the number of steps before each action, so that it remains a run when a
// part of it is left out.
type script struct {
	seed  uint64
	moves []move
	rest  int // steps after the last action
}

type move struct {
	wait int
	Action
}

// random draws a run that may tempt servers to disagree: one group decides a value, a server of it
// restarts, and another group decides a value, too. Only the right groups in the right moments do it.
func random(r *rand.Rand, seed uint64, p *Play) script {
	ids, leader := []protocol.NodeID{}, protocol.NodeID(0)
	for _, s := range p.stage.Servers() {
		ids = append(ids, s.ID)
		if s.Leads {
			leader = s.ID
		}
	}
	if broken := p.story.broken; broken == sim.BreakIgnoreVotes || broken == sim.BreakEmptyPromise || broken == "" && r.IntN(2) == 0 {
		return rivalry(r, seed, leader, slices.DeleteFunc(ids, func(id protocol.NodeID) bool { return id == leader }))
	}
	group := func() []protocol.NodeID {
		r.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
		return slices.Sorted(slices.Values(ids[:1+r.IntN(len(ids))]))
	}
	first, second := group(), group()
	harmed := []protocol.NodeID{leader, ids[0]}[r.IntN(2)]
	return script{seed: seed, rest: 80, moves: []move{
		{r.IntN(3), Action{Do: "partition", Groups: [][]protocol.NodeID{first}}},
		{r.IntN(3), Action{Do: "submit", Server: leader, Value: "apple"}},
		{r.IntN([]int{3, 12}[r.IntN(2)]), Action{Do: "power", Server: harmed}},
		{r.IntN(3), Action{Do: "restart", Server: harmed}},
		{r.IntN(3), Action{Do: "partition", Groups: [][]protocol.NodeID{second}}},
		{r.IntN(20), Action{Do: "submit", Server: second[0], Value: "pear"}},
		{r.IntN(60), Action{Do: "healall"}},
	}}
}

// rivalry draws a run in which the leader and a rival that it cannot reach each want a value of their own.
func rivalry(r *rand.Rand, seed uint64, leader protocol.NodeID, others []protocol.NodeID) script {
	rival := others[r.IntN(len(others))]
	moves := []move{
		{0, Action{Do: "cut", From: leader, To: rival}},
		{0, Action{Do: "submit", Server: rival, Value: "pear"}},
		{r.IntN(6), Action{Do: "campaign", Server: rival}},
	}
	apple := move{r.IntN(6), Action{Do: "submit", Server: leader, Value: "apple"}}
	return script{seed: seed, rest: 60, moves: slices.Insert(moves, 1+r.IntN(3), apple)}
}

// run returns the setup of a script, without its actions that are impossible, and after how many
// steps two servers disagree; 0 if they never do.
func (s *search) run(x *script) (Setup, int) {
	s.tried++
	setup := s.setup
	setup.Seed, setup.Actions = x.seed, []Action{}
	p, _, err := Open(setup)
	if err != nil {
		panic(fmt.Sprintf("play: a search has an invalid setup: %v", err))
	}
	if x.moves == nil {
		*x = random(rand.New(rand.NewPCG(x.seed, 1)), x.seed, p)
	}
	for _, m := range x.moves {
		if p.Step(m.wait); p.violation != nil {
			break
		}
		m.Step = p.step
		if _, err := p.Act(m.Action); err == nil {
			setup.Actions = append(setup.Actions, m.Action)
		}
	}
	p.Step(x.rest)
	if p.violation == nil {
		return setup, 0
	}
	// With all rules, any violation counts. Otherwise the run must be one that the page can explain: two
	// values of clients, and the step that caused them.
	values := p.violation.Values
	if setup.Break != "" && (!p.caused || len(values) == 0 || slices.Contains(values, "session")) {
		return setup, 0
	}
	return setup, p.step
}

// step makes one more try. It returns true when it finds nothing shorter any more.
func (s *search) step() (done bool) {
	if s.found == nil {
		s.keep(&script{seed: s.setup.Seed + uint64(s.tried)})
		return false
	}
	x, ok := s.found.shorter(s.next)
	if !ok {
		return true
	}
	if s.next++; x != nil && s.keep(x) {
		s.next = 0
	}
	return false
}

// keep runs a script, and keeps it if it is the shortest in which two servers disagree.
func (s *search) keep(x *script) bool {
	setup, steps := s.run(x)
	if steps == 0 || s.found != nil && length(setup, steps) >= length(s.result, s.steps) {
		return false
	}
	s.found, s.result, s.steps = x, setup, steps
	return true
}

// length is what search minimises: for a person, an action is harder to follow than a step.
func length(s Setup, steps int) int { return steps + 5*len(s.Actions) }

// shorter returns the n-th of the scripts that are a little shorter than x; nil if it is none. It
// returns false if n is too large.
func (x *script) shorter(n int) (*script, bool) {
	y := &script{x.seed, slices.Clone(x.moves), x.rest}
	i := len(x.moves) - 1 - n%max(len(x.moves), 1) // the last action first
	switch way := n / max(len(x.moves), 1); {
	case len(x.moves) == 0 || way > 3:
		return nil, false
	case way == 0:
		y.moves = slices.Delete(y.moves, i, i+1)
	case x.moves[i].wait == 0:
		return nil, true
	default:
		y.moves[i].wait = []int{0, x.moves[i].wait / 2, x.moves[i].wait - 1}[way-1]
	}
	return y, true
}
