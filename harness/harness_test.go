package harness

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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

// The second run would fail its checks if the link gave it the values of the first one.
func TestAFailedCheckPrintsACommandThatInspectsTheStoresOfItsRun(t *testing.T) {
	p := newRealWorkspace(t, "LOGURU_LEVEL=DEBUG", "HARNESS_OUT=our files")
	for count, want := range map[string]string{"10": "20 values", "30": "60 values"} {
		p.runAndJudge("run.sh", "../project", count)
		if !strings.Contains(p.read("our files/log/client-1.log"), "sent submit: peer=proposers") {
			t.Error("the client has not logged its messages")
		}
		p.write("our files/prop3", "never sent\n")
		report, err := p.command("outer/check_all.sh").Output()
		_, command, found := strings.Cut(string(report), "to see what the stores contain:\n")
		if err == nil || !found {
			t.Fatalf("%v:\n%s", err, report)
		}
		if out := p.run("bash", "-c", command); !strings.Contains(out, want) {
			t.Errorf("%s does not show %s:\n%s", command, want, out)
		}
	}
}
