//go:build integration

package needs

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"

	"paxos/internal/lab/local/process"
)

// SkipIf skips the test if err, which names what is missing, is not nil.
func SkipIf(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		skip(t, err)
	}
}

// Programs skips the test if one of the programs is not installed.
func Programs(t testing.TB, programs ...string) {
	t.Helper()
	SkipIf(t, process.Installed(programs...))
}

// versionChecks return an error if an interpreter is too old for the clients in sdk.
var versionChecks = map[string]func() error{
	"python3": versionCheck("3.9", "python3", "-c", "import sys; sys.exit(sys.version_info < (3, 9))"),
	"node":    versionCheck("20", "node", "-e", "process.exit(parseInt(process.versions.node) < 20 ? 1 : 0)"),
}

// versionCheck returns a check that runs the program only once. With args, it fails if it is too old.
func versionCheck(oldest, program string, args ...string) func() error {
	return sync.OnceValue(func() error {
		if exec.Command(program, args...).Run() != nil {
			return fmt.Errorf("it needs %s %s or later", program, oldest)
		}
		return nil
	})
}

// Interpreter skips the test unless python3 or node is installed, in a version that the clients in sdk support.
func Interpreter(t testing.TB, program string) {
	t.Helper()
	Programs(t, program)
	SkipIf(t, versionChecks[program]())
}

// Root skips the test unless it runs as root.
func Root(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		SkipIf(t, errors.New("it needs root"))
	}
}

// Namespaces skips the test if it cannot create network and mount namespaces,
// or if one of the programs that it runs in them is not installed.
func Namespaces(t testing.TB, programs ...string) {
	t.Helper()
	SkipIf(t, process.Namespaces())
	Programs(t, programs...)
}

// LongRun skips the test with -short, because it runs real processes for seconds. .ci/race
// uses -short with the race detector, under which such runs would take too long.
func LongRun(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("it runs real processes for seconds, which -short leaves out")
	}
}
