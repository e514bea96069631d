//go:build integration

package crashtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/ensure"
)

// Each case copies one example into a module of its own, plants a fault in it, and expects the failure that names this fault.
// The test of the manual runs the copies without a fault, by the steps of docs/start/crash-tests.md.
func TestTheExamplesFailForTheRightReason(t *testing.T) {
	const (
		restart = "\t\t\tc.start(id)\n"
		wipe    = `os.RemoveAll(filepath.Join(c.dir, fmt.Sprint("store-", id)));`
		options = "Init: true}"
		noSync  = "Init: true, Sync: func(vfs.File) error { return nil }}"
		refused = `t.Fatalf("after a cut at write %d to the %s: %v", n, target, err)`
	)
	for _, c := range []struct {
		name, file string
		edits      map[string]string
		want       string
	}{
		{
			"a wiped store is refused", "kill_test.go",
			map[string]string{restart: wipe + "c.start(id)\n"},
			`(?s)killing a follower.*no store.*server \d has exited with code 3`,
		},
		{
			"stores that are all wiped and formatted again lose the values", "kill_test.go",
			map[string]string{restart: `if whom != "all" { c.start(id); continue };` + wipe + `c.start(id, "--init")`},
			`lost values: \d{4} were acknowledged, but \S+ has 0\n`,
		},
		{
			"a log without syncs is refused", "power_test.go",
			map[string]string{options: noSync},
			`to the files: start node \d: .*store is damaged: .* missing or damaged, but batches were acknowledged`,
		},
		{
			"a log without syncs loses values where it is not refused", "power_test.go",
			map[string]string{options: noSync, refused: "continue"},
			`to the files: \[0[ \d]*\] were acknowledged, but the list has \[\]`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			text, err := os.ReadFile(c.file)
			ensure.NoError(t, err)
			source := string(text)
			for old, planted := range c.edits {
				if n := strings.Count(source, old); n != 1 {
					t.Fatalf("%s has %q %d times, want once", c.file, old, n)
				}
				source = strings.Replace(source, old, planted, 1)
			}
			out, err := testInNewModule(t, source)
			if err == nil || !regexp.MustCompile(c.want).Match(out) {
				t.Errorf("want a failure with %s, got %v:\n%s", c.want, err, out)
			}
		})
	}
}

func testInNewModule(t *testing.T, source string) ([]byte, error) {
	root, err := filepath.Abs("../..")
	ensure.NoError(t, err)
	sums, err := os.ReadFile(filepath.Join(root, "go.sum"))
	ensure.NoError(t, err)
	dir := t.TempDir()
	ensure.NoError(t, os.WriteFile(filepath.Join(dir, "go.sum"), sums, 0o644))
	ensure.NoError(t, os.WriteFile(filepath.Join(dir, "crash_test.go"), []byte(source), 0o644))
	goTool := func(args ...string) ([]byte, error) {
		cmd := ensure.Tied(t, exec.CommandContext(t.Context(), "go", args...))
		cmd.Dir = dir
		return cmd.CombinedOutput()
	}
	for _, args := range [][]string{{"mod", "init", "user"}, {"mod", "edit", "-require=paxos@v0.0.0", "-replace=paxos=" + root}} {
		if out, err := goTool(args...); err != nil {
			t.Fatalf("go %s: %v\n%s", args, err, out)
		}
	}
	return goTool("test", "-mod=mod", "-vet=off", "-count=1", ".")
}
