//go:build integration

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/recovery"
	"paxos/protocol"
)

func TestTheFoldersOfRolesHaveTheirValuesWhileRunningAndAfterAKill(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	for _, count := range []int{3, 2500} {
		r := start(t)
		want := numbers(1, count)
		r.submit(want)
		r.printed(1, count)
		learner, acceptor := r.DataDir(protocol.RoleLearner, 1), r.DataDir(protocol.RoleAcceptor, 1)
		if got := given(t, "", "export", learner); got != want {
			t.Errorf("the folder of a running learner has %.50q", got)
		}
		waitOutput(t, "the acceptor to learn all", func() bool { return given(t, "", "export", acceptor) == want })
		r.Process(protocol.RoleLearner, 1).Kill()
		for id := 1; id <= 3; id++ {
			r.Process(protocol.RoleAcceptor, id).Kill()
		}
		for _, dir := range []string{learner, acceptor} {
			if got := ends(t, cli.ExitOK, "not stopped cleanly", "export", dir); got != want {
				t.Errorf("%s has %.50q", dir, got)
			}
			contains(t, given(t, "", "backup", dir, filepath.Join(t.TempDir(), "backup")), "not stopped cleanly")
			if got := strings.Count(given(t, "", "inspect", "list", dir, "-o", "json"), `"index"`); got != count {
				t.Errorf("%s: %d entries", dir, got)
			}
		}
		repair, err := recovery.Take(acceptor)
		ok(t, err)
		if got := given(t, "\n", "export", acceptor); got != want { // with an input, it runs in another process
			t.Errorf("beside the lock of a repair, the export has %.50q", got)
		}
		ok(t, repair.Close())
		r.start(protocol.RoleLearner, 1)
		if got := r.printed(1, count); got != want {
			t.Errorf("without acceptors, the learner printed %.50q", got)
		}
	}
}

func TestALearnersFileKeepsTrimmedValuesAcrossRestarts(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	r := start(t)
	out := filepath.Join(t.TempDir(), "values")
	p, err := r.Start(protocol.RoleLearner, 2, "--out", out)
	ok(t, err)
	has := func(count int) {
		waitOutput(t, "the values", func() bool { got, _ := os.ReadFile(out); return string(got) == numbers(1, count) }, p.Unexpected)
	}
	r.submit(numbers(1, 3000))
	has(3000)
	given(t, "", "trim", "--before", "2990", "--config", r.ConfigPath(), "--timeout", "180", "--yes")
	for n, stop := range []func(){func() { p.Kill() }, func() { p.Kill() }, func() { ok(t, p.Stop()) }} {
		stop()
		r.submit(numbers(3001+n, 3001+n))
		p, err = r.Restart(p)
		ok(t, err)
		has(3001 + n)
	}
	for _, wrong := range []string{t.TempDir(), filepath.Join(out, "below")} {
		ends(t, cli.ExitUsage, "--out", "learner", "--id", "3", "--config", r.ConfigPath(), "--data-dir", t.TempDir(), "--out", wrong)
	}
}
