//go:build integration

package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

func TestAnInterruptedOutputIsASuccessOnlyIfItHasNoEnd(t *testing.T) {
	needs.LongRun(t)
	t.Parallel()
	s := serveProcesses(t, servers.Options{Count: 1})
	s.paxos("append", s.File(), "1")
	r := start(t)
	r.submit("1\n")
	for _, c := range []struct {
		args []string
		want int
	}{
		{[]string{"list", s.File()}, cli.ExitFailed},
		{[]string{"list", s.File(), "--follow"}, cli.ExitOK},
		{[]string{"learner", "--id", "2", "--config", r.ConfigPath(), "--data-dir", t.TempDir(), "--init", "--follow=false"}, cli.ExitFailed},
	} {
		t.Run(c.args[0], func(t *testing.T) {
			t.Parallel()
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			stuck := writerFunc(func([]byte) (int, error) {
				interrupt()
				<-t.Context().Done()
				return 0, syscall.EPIPE
			})
			var stderr strings.Builder
			if code := inProcess(t).run(ctx, c.args, nil, stuck, &stderr); code != c.want {
				t.Errorf("%v: exit code %d: %s", c.args, code, &stderr)
			}
		})
	}
}

func TestTheStatusOfTwoListsFails(t *testing.T) {
	simulate(t, func(t *testing.T) {
		a, b := serve(t, servers.Options{Count: 1}), serve(t, servers.Options{Count: 1})
		both := filepath.Join(t.TempDir(), "servers")
		ok(t, os.WriteFile(both, []byte(a.Address(1)+"\n"+b.Address(1)+"\n"), 0o600))
		why := "the servers " + a.Address(1) + " and " + b.Address(1) + " lead different lists"
		status := []string{"status", both, "--timeout", "60"}
		contains(t, ends(t, cli.ExitFailed, why, status...), why)
		inJSON := ends(t, cli.ExitFailed, why, append(status, "--json")...)
		contains(t, inJSON, `{"leader":0,`)
		contains(t, inJSON, `"error":"`+why)
		endsWithoutReader(t, cli.ExitFailed, status...)
	})
}
