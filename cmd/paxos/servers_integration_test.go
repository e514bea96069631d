//go:build integration

package main

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

func TestAServerThatDoesNotAnswerIsAFailureUnlessAnotherMay(t *testing.T) {
	needs.LongRun(t)
	s := serveProcesses(t, servers.Options{})
	s.Process(1).Kill()
	s.led()
	for _, args := range [][]string{
		{"append", s.File(), "1", "--server", "1", "--timeout", "0.3"},
		{"append", s.File(), "1", "--server", "1", "--quiet", "--timeout", "0.3"},
		{"list", s.File(), "--server", "1", "--timeout", "0.3"},
	} {
		code, stdout, stderr := call(t, "", args...)
		if code != cli.ExitFailed || stdout != "" || !strings.Contains(stderr, s.Address(1)) {
			t.Errorf("paxos %v: exit code %d, stdout %q, stderr %q; want 1, nothing, and who does not answer", args, code, stdout, stderr)
		}
	}
	s.says("[1]\n", "append", s.File(), "1")
	ok(t, s.Start(1))
	ok(t, s.Wait(s.ctx, "server 1 to be in step", func() bool { return s.Ready(s.ctx, 1) }))
	ok(t, s.Process(1).Pause())
	failsWith(t, cli.ExitFailed, []string{"append", s.File(), "2", "--server", "1", "--timeout", "2"}, "i/o timeout", "unknown")
	s.says("1\n", "list", s.File(), "--server", "3")
	s.says("[1, 3]\n", "append", s.File(), "3")
	s.Process(1).Kill()
	s.Process(2).Kill()
	failsWith(t, cli.ExitFailed, []string{"append", s.File(), "2", "--server", "3", "--timeout", "2"}, "outcome: unknown")
}

func TestACutOffServerReportsThatTheOutcomeIsUnknown(t *testing.T) {
	needs.SkipIf(t, servers.NetworkPossible())
	n, err := servers.NewNetwork(3)
	ok(t, err)
	t.Cleanup(n.Close)
	s := serveProcesses(t, servers.Options{Network: n})
	leader, err := s.WaitLeader(s.ctx)
	ok(t, err)
	others := slices.DeleteFunc([]int{1, 2, 3}, func(i int) bool { return i == leader })
	ok(t, n.Partition(others))
	status, answer := s.post(leader, oldPath+"?timeout=2s", `{"client_id": 1, "command_id": 1, "payload": 1}`)
	if status != http.StatusServiceUnavailable || !strings.Contains(answer, `"unknown"`) {
		t.Errorf("a leader without a majority answered %d %s", status, answer)
	}
	ok(t, s.Wait(s.ctx, "the others to have their own leader", func() bool {
		other := s.Leader(s.ctx)
		return other != 0 && other != leader
	}))
	status, answer = s.post(others[0], oldPath, `{"client_id": 1, "command_id": 1, "payload": 2}`)
	if status != http.StatusOK || answer != "{\"state\": [2]}\n" {
		t.Errorf("the majority answered %d %s", status, answer)
	}
	ok(t, s.Wait(s.ctx, "the cut-off server to refuse at once", func() bool {
		_, answer := s.post(leader, "/v1/sessions?timeout=200ms", `{}`)
		return strings.Contains(answer, `"not_done"`) && strings.Contains(answer, "majority")
	}))
	ok(t, n.Heal())
	ok(t, s.Wait(s.ctx, "the cut-off server to be in step", func() bool { return s.Ready(s.ctx, leader) }))
	status, answer = s.post(leader, oldPath, `{"client_id": 1, "command_id": 1, "payload": 3}`)
	if status != http.StatusOK || answer != "{\"state\": [2, 3]}\n" && answer != "{\"state\": [2, 1, 3]}\n" {
		t.Errorf("after the partition, it answered %d %s", status, answer)
	}
}

func TestTheLastLogLineOmitsCountersThatAreZero(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		ok(t, s.Stop())
		_, line, _ := strings.Cut(s.log(1), " stopped: ")
		if line, _, _ = strings.Cut(line, "\n"); !strings.Contains(line, " length=0 ") || !strings.Contains(line, " fsyncs=") || strings.Count(line, "=0") > 2 {
			t.Errorf("stopped: %s", line)
		}
	})
}
