package engine

import (
	"strings"
	"testing"
	"time"

	"paxos/internal/core/notes"
)

func TestATimeFarAheadOfTheClockIsLogged(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		log := n.recordLog()
		startStamped(t, n, nil)
		timeOf(t, n)
		wantWarnings := func(want int) {
			t.Helper()
			for range 3 {
				timeOf(t, n)
				time.Sleep(time.Second)
			}
			if got := strings.Count(log.String(), "the time of commands is ahead"); got != want {
				t.Fatalf("%d warnings, want %d:\n%s", got, want, log)
			}
		}
		n.node.TryPart(notes.Time(time.Now().Add(5 * time.Second)))
		wantWarnings(0)
		n.node.TryPart(notes.Time(time.Now().Add(3 * aheadRemind)))
		wantWarnings(1)
		time.Sleep(aheadRemind)
		wantWarnings(2)
		time.Sleep(2 * aheadRemind) // the clock has caught up
		wantWarnings(2)
	})
}

func TestTheFirstCommandAfterAJoinHasTheTime(t *testing.T) {
	for name, begin := range map[string]func(*testNode) (Pending, error){
		"BeginContext": func(n *testNode) (Pending, error) { return n.BeginContext(patient(n.t), nil) },
		"Begin":        func(n *testNode) (Pending, error) { return n.Begin(nil), nil },
	} {
		t.Run(name, simulated(func(t *testing.T) {
			first, late := founderAndJoiner(t)
			startStamped(t, first, nil)
			old := timeOf(t, first)
			time.Sleep(time.Minute)
			must(t, first.AddMember(patient(t), late.options.Self))
			startStamped(t, late, nil)
			pending, err := begin(late)
			must(t, err)
			at, err := pending.Wait(patient(t))
			must(t, err)
			if !at.(time.Time).After(old) {
				t.Errorf("the command has the time of the previous one, %v", at)
			}
		}))
	}
}

// Package notes, invariant 5.
func TestAJoinBringsNoTimeIntoAClusterThatIsHeld(t *testing.T) {
	simulate(t, func(t *testing.T) {
		first, late := founderAndJoiner(t)
		first.options.HoldVersion = 1
		startStamped(t, first, nil)
		must(t, first.AddMember(patient(t), late.options.Self))
		startStamped(t, late, nil)
		at, err := late.Begin(nil).Wait(patient(t))
		must(t, err)
		if !at.(time.Time).IsZero() {
			t.Errorf("the command has the time %v", at)
		}
	})
}
