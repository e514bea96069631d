package torture

import (
	"os"
	"strings"
	"testing"

	"paxos/internal/sys/terminal"
)

const forever = "while :; do sleep 0.1; done"

func TestAKilledMemberStaysDownUntilItIsRevived(t *testing.T) {
	f := newPlayed(t, 2, forever)
	k := newSupervisor(f)
	ok(t, k.restartEnded())
	k.kill(0)
	k.keepDown(0) // by a second nemesis, which ends first
	ok(t, k.allowRestart(0))
	ok(t, k.restartEnded())
	if !f.process(0).Ended() || f.process(1).Ended() || f.starts[0] != 1 {
		t.Fatal("want member 0 down and member 1 up")
	}
	ok(t, k.allowRestart(0))
	if f.process(0).Ended() || f.starts[0] != 2 || f.starts[1] != 1 {
		t.Errorf("starts %v, want 2 and 1", f.starts)
	}
}

func TestALentMemberIsNotJudgedUntilItIsTakenBack(t *testing.T) {
	f := newPlayed(t, 1, "exit 5")
	k := newSupervisor(f)
	ok(t, k.restartEnded())
	takeBack := k.lend(0)
	<-f.process(0).Done()
	if ok(t, k.restartEnded()); f.starts[0] != 1 {
		t.Error("the member was restarted")
	}
	takeBack()
	if err := k.restartEnded(); err == nil {
		t.Error("no error")
	}
}

func TestAnEndThatNobodyCausedIsAFailureWithItsLastWords(t *testing.T) {
	for _, c := range []struct{ name, script string }{
		{"a failure", "echo this is why >&2; exit 1"},
		{"the exit code of a full disk without a full disk", "echo this is why >&2; exit 4"},
		{"a successful exit", "echo this is why >&2; exit 0"},
	} {
		f := newPlayed(t, 1, c.script)
		k := newSupervisor(f)
		ok(t, k.restartEnded())
		<-f.process(0).Done()
		if err := k.restartEnded(); err == nil || !strings.Contains(err.Error(), "this is why") {
			t.Errorf("%s: %v", c.name, err)
		}
		if f.starts[0] != 1 {
			t.Errorf("%s: the member was restarted", c.name)
		}
	}
}

func TestOnlyTheExitCodeOfAFullDiskIsExcusedByAFullDisk(t *testing.T) {
	f := newPlayed(t, 1, "exit 3")
	k := newSupervisor(f)
	k.setFull(0, true)
	ok(t, f.start(0))
	<-f.process(0).Done()
	if err := k.restartEnded(); err == nil {
		t.Error("no error")
	}
}

func TestAProgramThatIsNotOursMayEndWithCode1OnAFullDiskButNotWithAPanic(t *testing.T) {
	for script, want := range map[string]bool{"exit 1": true, "exit 4": true, "exit 2": false, "kill -9 $$": false} {
		f := newPlayed(t, 1, script)
		k := newSupervisor(f)
		k.fullCodes = programFullCodes
		k.setFull(0, true)
		ok(t, f.start(0))
		<-f.process(0).Done()
		if err := k.restartEnded(); (err == nil) != want {
			t.Errorf("%s: %v", script, err)
		}
	}
}

func TestWhoeverAFullDiskEndedIsStartedAgainWhenThereIsRoom(t *testing.T) {
	f := newPlayed(t, 1, "exit 4")
	k := newSupervisor(f)
	ok(t, k.restartEnded())
	k.setFull(0, true)
	<-f.process(0).Done()
	ok(t, k.restartEnded())
	if f.starts[0] != 1 {
		t.Fatal("the member was restarted on a full disk")
	}
	f.members[0].spec.Args[1] = forever
	k.setFull(0, false)
	ok(t, k.restartEnded())
	if f.starts[0] != 2 || f.process(0).Ended() || k.diskEnds() != 1 {
		t.Errorf("%d starts, %d ends; want 2 and 1", f.starts[0], k.diskEnds())
	}
}

func TestWhoeverLivedOnAFullDiskMayStillEndOfItWhenItIsFree(t *testing.T) {
	gate := t.TempDir() + "/gate"
	f := newPlayed(t, 1, "until test -e "+terminal.ShellWords(gate)+"; do sleep 0.01; done; exit 4")
	k := newSupervisor(f)
	ok(t, k.restartEnded())
	k.setFull(0, true)
	k.setFull(0, false)
	ok(t, os.WriteFile(gate, nil, 0o644))
	<-f.process(0).Done()
	ok(t, k.restartEnded())
	<-f.process(0).Done()
	if err := k.restartEnded(); f.starts[0] != 2 || err == nil {
		t.Errorf("%d starts, %v; want an error, as the second start was after the disk was freed", f.starts[0], err)
	}
}

func TestAPausedMemberStandsStillAndAnEndedOneIsNotPaused(t *testing.T) {
	f := newPlayed(t, 1, forever)
	k := newSupervisor(f)
	ok(t, k.restartEnded())
	for range 2 { // the second pause has no effect
		if ok(t, k.pause(0)); !k.states[0].paused {
			t.Error("not paused")
		}
	}
	ok(t, k.resume(0))
	k.kill(0)
	if ok(t, k.pause(0)); k.states[0].paused {
		t.Error("a stopped member was paused")
	}
	ok(t, k.resume(0))
}

func TestAPausedMemberCanBeKilledAndComesBackRunning(t *testing.T) {
	f := newPlayed(t, 1, forever)
	k := newSupervisor(f)
	ok(t, k.restartEnded())
	ok(t, k.pause(0))
	k.kill(0)
	ok(t, k.allowRestart(0))
	if k.states[0].paused {
		t.Error("the new process counts as paused")
	}
	if err := k.pause(0); !k.states[0].paused || err != nil {
		t.Errorf("cannot pause the new process: %v", err)
	}
}
