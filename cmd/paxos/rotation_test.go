package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/testutil/needs"
	"paxos/protocol"
)

func TestThePackagesRotationKeepsEachValueOnce(t *testing.T) {
	needs.LongRun(t)
	needs.Programs(t, "logrotate", "gzip")
	t.Parallel()
	dir := t.TempDir()
	ok(t, os.Chmod(dir, 0o700)) // logrotate refuses a folder that a group can write to
	out, config := filepath.Join(dir, "learner-2.values"), filepath.Join(dir, "config")
	local := strings.NewReplacer("/var/lib/paxos", dir, "su paxos paxos", "")
	ok(t, os.WriteFile(config, []byte(local.Replace(readFile(t, "../../packaging/logrotate"))), 0o600))
	output := func(line ...string) string {
		text, err := exec.Command(line[0], line[1:]...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", line[0], err, text)
		}
		return string(text)
	}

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
	rotate := func() { output("logrotate", "--force", "--state", filepath.Join(dir, "state"), config) }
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
	if got := output("gzip", "-dcf", out+".3.gz", out+".2.gz", out+".1", out); got != numbers(1, count) {
		t.Errorf("the files have %q", got)
	}
}

func TestAnUnreadablePositionIsNotWrongUsage(t *testing.T) {
	r := prepared(t, "")
	out := filepath.Join(t.TempDir(), "values")
	ok(t, os.Mkdir(out+".position", 0o700)) // it opens, but each read fails
	ends(t, cli.ExitStorage, "values.position", "learner", "--id", "1", "--config", r.ConfigPath(), "--data-dir", t.TempDir(), "--out", out)
}
