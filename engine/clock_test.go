package engine

import (
	"errors"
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
		must(t, n.node.TryPart(notes.Time(time.Now().Add(5*time.Second))))
		wantWarnings(0)
		must(t, n.node.TryPart(notes.Time(time.Now().Add(3*aheadRemind))))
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

func TestACommandAfterAFullDiskHasTheTime(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		volume := volumeOf(n.options.Dir)
		volume.Resize(200 << 20)
		n.options.ReserveBytes = testReserve
		startStamped(t, n, nil)
		timeOf(t, n)
		crowd(n)
		eventually(t, "it refuses commands", func() bool { return n.Status().Full })
		time.Sleep(time.Minute + clockEvery/2) // so that the space is noticed between two time notes
		freed := time.Now()
		volume.Occupy(0)
		at, err := n.Propose(patient(t), nil)
		for ; errors.Is(err, ErrFull) && time.Since(freed) < time.Minute; at, err = n.Propose(patient(t), nil) {
			time.Sleep(7 * time.Millisecond)
		}
		must(t, err)
		if at.(time.Time).Before(freed) {
			t.Errorf("the command has a time from %v before the space was freed", freed.Sub(at.(time.Time)))
		}
	})
}

func TestAFullNodeRefusesACommandThatWaitsForItsTime(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startLists(t, 200, 200, 200) // without machines, they enable no notes
		n := nodes[2]
		crowd(n)
		for range 3 {
			must(t, appendMiB(nodes[0]))
		}
		n.stop()
		startStamped(t, n, nil)
		if _, err := n.Propose(patient(t), nil); !errors.Is(err, ErrFull) || !errors.Is(err, ErrNotDone) {
			t.Errorf("Propose: %v", err)
		}
	})
}
