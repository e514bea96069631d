package harness

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"paxos/internal/lab/testutil/size"
)

// binary returns the path of the real binary. The first call builds it.
func binary(t *testing.T) string {
	t.Helper()
	file, err := builtBinary()
	must(t, err)
	return file
}

var builtBinary = sync.OnceValues(func() (string, error) {
	if err := lookAtSources(); err != nil {
		return "", err
	}
	file := filepath.Join(buildDir, "paxos")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-w", "-o", file, "../cmd/paxos").CombinedOutput(); err != nil {
		return "", fmt.Errorf("building the binary: %w\n%s", err, out)
	}
	return file, nil
})

// lookAtSources makes go test rerun these tests when a source file changes,
// instead of using cached results. go test tracks the files that a test accesses
// itself, but not those that its child processes access.
func lookAtSources() error {
	return filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		_, err = os.Stat(path)
		return err
	})
}

// newRealWorkspace returns a place with this project's scripts and the real binary.
func newRealWorkspace(t *testing.T, settings ...string) *workspace {
	t.Helper()
	p := newWorkspace(t)
	p.env = append(p.env, "PAXOS_BIN="+binary(t))
	p.outer(append([]string{"HARNESS_WAIT_PROPOSERS=1", "HARNESS_WAIT_END=0"}, settings...)...)
	return p
}

// runAndJudge runs a script and then check_all.sh, and prints the logs of the
// roles if either fails.
func (p *workspace) runAndJudge(command ...string) {
	p.t.Helper()
	script := filepath.Join(p.dir, "outer", command[0])
	out, err := p.command(script, command[1:]...).CombinedOutput()
	if err != nil {
		p.t.Errorf("%v: %v\n%s", command, err, out)
	}
	if out, err := p.command(filepath.Join(p.dir, "outer/check_all.sh")).CombinedOutput(); err != nil {
		p.t.Errorf("check of %v: %v\n%s", command, err, out)
	}
	if p.t.Failed() {
		logs, _ := p.command("bash", "-c", "tail -n 20 outer/out/log/*.log").CombinedOutput()
		p.t.Logf("logs of the roles:\n%s", logs)
	}
}

func TestRealProcessesOnLoopback(t *testing.T) {
	newRealWorkspace(t).runAndJudge("run.sh", "../project", size.Pick("2000", "10000"))
}
