//go:build integration

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/needs"
	"paxos/protocol"
)

// packagedRotation returns the path for a learner's file, and a function that rotates it as the package does.
func packagedRotation(t *testing.T) (out string, rotate func()) {
	needs.Programs(t, "logrotate", "gzip")
	dir := t.TempDir()
	ok(t, os.Chmod(dir, 0o700)) // logrotate refuses a folder that a group can write to
	config := filepath.Join(dir, "config")
	local := strings.NewReplacer("/var/lib/paxos/learner-*.values", `"`+dir+`/learner-*.values"`, "su paxos paxos", "")
	ok(t, os.WriteFile(config, []byte(local.Replace(readFile(t, "../../packaging/logrotate"))), 0o600))
	return filepath.Join(dir, "learner-2.values"), func() {
		programOutput(t, "logrotate", "--force", "--state", filepath.Join(dir, "state"), config)
	}
}

func programOutput(t *testing.T, name string, args ...string) string {
	t.Helper()
	text, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", name, err, text)
	}
	return string(text)
}

func TestThePackagesRotationDeletesNothing(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	out, rotate := packagedRotation(t)
	const rotations = 15
	for i := 1; i <= rotations; i++ {
		ok(t, os.WriteFile(out, []byte(numbers(i, i)), 0o600))
		rotate()
	}
	args := []string{"-dcf"}
	for age := rotations; age > 1; age-- {
		args = append(args, fmt.Sprintf("%s.%d.gz", out, age))
	}
	if got := programOutput(t, "gzip", append(args, out+".1")...); got != numbers(1, rotations) {
		t.Errorf("the files have %q", got)
	}
}

func TestWithoutFollowARemovedFileBeginsAnew(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	r := start(t)
	r.submit(numbers(1, 3))
	out := filepath.Join(t.TempDir(), "values")
	learner := []string{"learner", "--id", "2", "--config", r.ConfigPath(), "--data-dir", t.TempDir(), "--out", out, "--follow=false"}
	for _, c := range []struct {
		flags []string
		first int
	}{{[]string{"--init"}, 1}, {nil, 1}, {[]string{"--from", "2"}, 2}} {
		code, _, stderr := call(t, "", append(learner, c.flags...)...)
		if got := readFile(t, out); code != cli.ExitOK || got != numbers(c.first, 3) {
			t.Errorf("%v: exit code %d, the file has %q: %s", c.flags, code, got, stderr)
		}
		ok(t, os.Remove(out))
	}
}

func TestThePackagesRotationKeepsEachValueOnce(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	out, rotate := packagedRotation(t)
	r := start(t)
	p, err := r.Start(protocol.RoleLearner, 2, "--out", out)
	ok(t, err)
	count := 0
	grow := func() {
		values := numbers(count+1, count+100)
		count += 100
		r.submit(values)
		waitOutput(t, "the values", func() bool { got, _ := os.ReadFile(out); return strings.HasSuffix(string(got), values) }, p.Unexpected)
	}
	grow()
	rotate()
	grow()
	for _, stop := range []func(){func() { p.Kill() }, func() { ok(t, p.Stop()) }} {
		stop()
		rotate()
		p, err = r.Restart(p)
		ok(t, err)
		grow()
	}
	if got := programOutput(t, "gzip", "-dcf", out+".3.gz", out+".2.gz", out+".1", out); got != numbers(1, count) {
		t.Errorf("the files have %q", got)
	}
}

func TestAnUnreadablePositionIsNotWrongUsage(t *testing.T) {
	r := prepared(t, "")
	out := filepath.Join(t.TempDir(), "values")
	ok(t, os.Mkdir(out+".position", 0o700)) // it opens, but each read fails
	ends(t, cli.ExitStorage, "values.position", "learner", "--id", "1", "--config", r.ConfigPath(), "--data-dir", t.TempDir(), "--out", out)
}
