package play

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/sim"
	"paxos/internal/lab/testutil/size"
	"paxos/protocol"
)

func TestTheKeyStepsShowTwoMajoritiesAndTheValueThatIsLeft(t *testing.T) {
	for name, want := range map[string]focus{
		"leader-lost": {
			Instance: 1,
			Quorums: []quorum{
				{Kind: quorumVoted, Servers: []protocol.NodeID{2, 3}, Ballot: "1.3", Value: "apple"},
				{Kind: quorumPromised, Servers: []protocol.NodeID{1, 2}, Ballot: "2.1"},
			},
			Choice: &choice{Leader: 1, Must: "apple"},
		},
		"two-votes": {
			Instance: 1,
			Quorums: []quorum{
				{Kind: quorumPossible, Servers: []protocol.NodeID{1, 2, 3}, Ballot: "2.1", Value: "pear"},
				{Kind: quorumPromised, Servers: []protocol.NodeID{1, 4, 5}, Ballot: "3.5"},
			},
			Choice: &choice{Leader: 5, Must: "pear"},
		},
	} {
		s, frames, _ := shownAt(t, name)
		got := first(t, frames, s.From, kind("adopt")).Focus
		got.Choice.Reports = nil // the page's tests check them
		if !reflect.DeepEqual(got, want) {
			t.Errorf("scene %s: %+v, %+v", name, got, got.Choice)
		}
	}
}

// withRival returns the frames of a random run in which two servers want to lead.
func withRival(t *testing.T, setup Setup) (frames []Frame) {
	p, _, err := Open(setup)
	must(t, err)
	leader, others := (&director{play: p}).leader()
	x := rivalry(rand.New(rand.NewPCG(setup.Seed, 1)), setup.Seed, leader, others)
	for _, m := range x.moves {
		before, _ := p.Step(m.wait)
		acted, _ := p.Act(m.Action) // a random action may be impossible
		frames = slices.Concat(frames, before, acted)
	}
	rest, _ := p.Step(x.rest)
	return append(frames, rest...)
}

// The page states what a leader must propose before the production code proposes it.
func TestInRandomRunsTheLeaderProposesWhatTheFocusRequires(t *testing.T) {
	forced := 0
	for seed := range uint64(60 / size.Stride(4)) {
		servers := 3 + int(seed%3)
		setup := Setup{Seed: seed, Servers: servers}
		for _, f := range withRival(t, setup) {
			for _, q := range f.Focus.Quorums {
				if 2*len(q.Servers) <= servers {
					t.Fatalf("%+v, step %d: %+v is not a majority", setup, f.Step, q)
				}
			}
			c := f.Focus.Choice
			if c == nil {
				continue
			}
			if q := f.Focus.Quorums[0]; q.Kind != quorumPromised && q.Value != c.Must {
				t.Fatalf("%+v, step %d: after %+v, the leader must propose %q", setup, f.Step, q, c.Must)
			}
			for _, m := range f.Sent {
				if m.Type != "Accept" || m.From != c.Leader || m.Instance != f.Focus.Instance || c.Must == "" {
					continue
				}
				if forced++; m.Value != c.Must {
					t.Fatalf("%+v, step %d: the leader must propose %q, but proposes %q", setup, f.Step, c.Must, m.Value)
				}
			}
		}
	}
	if forced == 0 {
		t.Error("no leader had to adopt a value")
	}
}

func TestMessagesNameTheirValue(t *testing.T) {
	_, frames, _ := shownAt(t, "leader-lost")
	var types []string
	for _, f := range frames {
		for _, m := range f.Sent {
			if m.Value == "apple" {
				types = append(types, m.Type)
			}
		}
	}
	slices.Sort(types)
	if got := slices.Compact(types); !slices.Equal(got, []string{"Accept", "Accepted", "Promise"}) {
		t.Errorf("“apple” is on %q", got)
	}
}

func TestWithoutRule5TheKeyStepOfASceneIsTheCause(t *testing.T) {
	for name, outcome := range map[string]string{"leader-lost": "a majority has voted", "two-votes": "luck"} {
		s, frames, _ := shownAt(t, name)
		key := first(t, frames, s.From, kind("adopt"))
		s.Setup.Break = sim.BreakIgnoreVotes
		p, _, err := Open(s.Setup)
		must(t, err)
		frames, _ = p.Step(maxSteps)
		cause := first(t, frames, 0, func(f Frame) bool { return f.Cause })
		if cause.Step != key.Step || !strings.Contains(cause.Note, outcome) {
			t.Errorf("scene %s: the cause is step %d, want %d: %s", name, cause.Step, key.Step, cause.Note)
		}
	}
}
