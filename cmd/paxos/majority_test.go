package main

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/local/servers"
	"paxos/internal/testutil/needs"
)

func TestWithoutAMajorityTheSilentServersAreNamed(t *testing.T) {
	needs.LongRun(t)
	s := serve(t, servers.Options{})
	s.paxos("append", s.File(), "1")
	s.Process(2).Kill()
	s.Process(3).Kill()
	want := fmt.Sprintf("no majority: 2 (%s) and 3 (%s) do not answer", s.Address(2), s.Address(3))
	s.until("server 1 to miss them", func() bool {
		_, _, stderr := call(t, "", "list", s.File(), "--server", "1", "--timeout", "0.5")
		return strings.Contains(stderr, want)
	})
	var asked sync.WaitGroup
	for _, args := range []string{
		"append FILE 2", "append FILE 2 --quiet", "append FILE 2 --string", "append FILE 2 --server 1", "list FILE", "status FILE",
		"leader transfer FILE", "member list FILE", "member remove FILE 3",
	} {
		if !strings.HasPrefix(args, "status") {
			args += " --timeout 3"
		}
		asked.Go(func() {
			// The server answers 300 ms before the client's timeout, which a busy machine can miss.
			for tries := 1; ; tries++ {
				code, _, stderr := call(t, "", strings.Fields(strings.Replace(args, "FILE", s.File(), 1))...)
				if code == cli.ExitFailed && strings.Contains(stderr, want) {
					return
				}
				if code != cli.ExitFailed || tries == 3 {
					t.Errorf("paxos %s: exit code %d, %s; want %d and %q", args, code, stderr, cli.ExitFailed, want)
					return
				}
			}
		})
	}
	asked.Wait()
}

func TestAServerThatRefusesATokenAnswers(t *testing.T) {
	s := serve(t, servers.Options{Count: 1, Args: []string{"--token-file", tokenFile(t, "right")}, Token: "right"})
	code, _, stderr := call(t, "", "status", s.File(), "--token-file", tokenFile(t, "wrong"))
	if code != cli.ExitFailed || strings.Contains(stderr, "not answer") {
		t.Errorf("exit code %d, stderr %q; want 1, and not that it does not answer", code, stderr)
	}
}
