package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// The runtime prints a line for each package that it initializes, so the output shows how often it started.
func TestOnlyRolesWithAStoreAreExecutedAgain(t *testing.T) {
	runtime.LockOSThread() // the program inherits the timer slack of this thread, which ends with the test
	ok(t, unix.Prctl(unix.PR_SET_TIMERSLACK, 50_000, 0, 0, 0))
	for command, want := range map[string]int{"acceptor": 2, "proposer": 2, "learner": 2, "client": 1, "server": 1} {
		program := exec.CommandContext(t.Context(), os.Args[0], command, "--help")
		program.Env = append(os.Environ(), "GODEBUG=inittrace=1", "GOMAXPROCS=2")
		out, err := program.CombinedOutput()
		ok(t, err)
		if starts := strings.Count(string(out), "init os @"); starts != want || !strings.Contains(string(out), fmt.Sprint("paxos ", command)) {
			t.Errorf("%s started %d times, want %d and its help", command, starts, want)
		}
	}
}
