package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/local/servers"
	"paxos/internal/testutil/ensure"
	"paxos/internal/testutil/needs"
)

// serving is a cluster of list server processes with a leader.
type serving struct {
	*servers.Cluster
	t   *testing.T
	ctx context.Context
}

var ok = ensure.NoError

func serve(t *testing.T, o servers.Options) serving {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	o.Dir = t.TempDir()
	o.Args = append(o.Args, "--reserve", "0")
	c, err := servers.New(o)
	ok(t, err)
	t.Cleanup(c.Close)
	s := serving{c, t, ctx}
	s.startAndAwaitAll()
	return s
}

// startAndAwaitAll starts the servers, and waits until each is ready. A majority is
// enough for a leader, while another server may not even handle signals yet.
func (s serving) startAndAwaitAll() {
	s.t.Helper()
	ok(s.t, s.StartAll())
	s.led()
	for i := 1; i <= s.Count(); i++ {
		ok(s.t, s.Wait(s.ctx, "all servers to be ready", func() bool { return s.Ready(s.ctx, i) }))
	}
}

// until is waitOutput for a condition that depends on the servers.
func (s serving) until(what string, answer func() bool) {
	s.t.Helper()
	waitOutput(s.t, what, answer, s.Check)
}

func (s serving) led() {
	s.t.Helper()
	_, err := s.WaitLeader(s.ctx)
	ok(s.t, err)
}

// paxos runs a command that must succeed, and returns its stdout. The
// timeout is longer than the default, because the machine may be busy.
func (s serving) paxos(args ...string) string {
	s.t.Helper()
	if behind := map[string]int{"append": 1, "list": 1, "leader": 2, "member": 2}[args[0]]; behind > 0 && !slices.Contains(args, "--timeout") {
		args = slices.Insert(slices.Clone(args), behind, "--timeout", "180")
	}
	return given(s.t, "", args...)
}

// says runs a command that must print want.
func (s serving) says(want string, args ...string) {
	s.t.Helper()
	if got := s.paxos(args...); got != want {
		s.t.Errorf("paxos %s printed %.1000q, want %.1000q", strings.Join(args, " "), got, want)
	}
}

// post sends a request of an old client.
func (s serving) post(i int, path, body string) (status int, answer string) {
	s.t.Helper()
	r, err := s.Client().Post(s.URL(i, path), "application/json", strings.NewReader(body))
	ok(s.t, err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	ok(s.t, err)
	return r.StatusCode, string(text)
}

const oldPath = "/proposer/client-request"

func TestTheOldClientFindsWhatItKnows(t *testing.T) {
	s := serve(t, servers.Options{})
	var want []string
	for n := 1; n <= 6; n++ {
		want = append(want, fmt.Sprint(n))
		line := "[" + strings.Join(want, ", ") + "]\n"
		// The arguments have the order of the old client.
		s.says(line, "append", s.File(), "--port", "5000", "--server", fmt.Sprint(n%3+1), fmt.Sprint(n))
	}
	s.says("[1, 2, 3, 4, 5, 6, -7]\n", "append", s.File(), "-7")

	ids := make(map[string]bool)
	for i := 1; i <= 3; i++ {
		for range 2 { // a server keeps its id
			answer, err := s.Client().Get(s.URL(i, "/server_id"))
			ok(t, err)
			var id string
			ok(t, json.NewDecoder(answer.Body).Decode(&id))
			answer.Body.Close()
			ids[id] = true
		}
	}
	if len(ids) != 3 || ids[""] {
		t.Errorf("the servers' ids are %v", ids)
	}
}

func TestOldRequestsAreAppendsEach(t *testing.T) {
	s := serve(t, servers.Options{})
	const huge = "123456789012345678901234567890"
	for n, body := range []string{
		`{"client_id": 7, "command_id": 1, "payload": 5}`,
		`{"client_id": 7, "command_id": 1, "payload": 5}`, // the same ids again
		`{"payload":` + huge + `,"command_id":-1,"client_id":` + huge + `}`,
	} {
		status, answer := s.post(n%3+1, oldPath, body)
		want := []string{`{"state": [5]}`, `{"state": [5, 5]}`, `{"state": [5, 5, ` + huge + `]}`}[n]
		if status != http.StatusOK || strings.TrimSpace(answer) != want {
			t.Errorf("%s: %d %s, want %s", body, status, answer, want)
		}
	}
	s.says("5\n5\n"+huge+"\n", "list", s.File())
}

func TestAServerThatDoesNotAnswerIsAFailureUnlessAnotherMay(t *testing.T) {
	needs.LongRun(t)
	s := serve(t, servers.Options{})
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
	failsWith(t, cli.ExitFailed, []string{"append", s.File(), "2", "--timeout", "2"}, "i/o timeout", "unknown")
	s.says("1\n", "list", s.File(), "--server", "3")
	s.Process(1).Kill()
	s.Process(2).Kill()
	failsWith(t, cli.ExitFailed, []string{"append", s.File(), "2", "--server", "3", "--timeout", "2"}, "outcome: unknown")
}

func TestEachServerIsKilledInTurnAndNothingIsLost(t *testing.T) {
	s := serve(t, servers.Options{})
	want := ""
	for n := 1; n <= 6; n++ {
		i := (n-1)%3 + 1
		s.Process(i).Kill()
		s.paxos("append", s.File(), fmt.Sprint(n), "--quiet")
		want += fmt.Sprintln(n)
		ok(t, s.Start(i))
		// The server must respond itself, and have what it missed.
		s.says(want, "list", s.File(), "--server", fmt.Sprint(i))
	}
	for i := 1; i <= 3; i++ { // then all of them at once
		s.Process(i).Kill()
	}
	s.startAndAwaitAll()
	s.says("[1, 2, 3, 4, 5, 6, 7]\n", "append", s.File(), "7")
	ok(t, s.Stop())
}

func TestAWipedServerIsStopped(t *testing.T) {
	s := serve(t, servers.Options{})
	s.paxos("append", s.File(), "1")
	leader, err := s.WaitLeader(s.ctx)
	ok(t, err)
	victim := leader%3 + 1
	ok(t, s.Wait(s.ctx, "all votes to be known", func() bool { return s.Ready(s.ctx, victim) }))
	s.Process(victim).Kill()
	ok(t, os.RemoveAll(s.DataDir(victim)))
	ok(t, s.Start(victim)) // with --init
	if code := s.Process(victim).ExitCode(); code != cli.ExitRefused {
		t.Errorf("exit code %d, want %d; its log ends with %s", code, cli.ExitRefused, s.Process(victim).LogTail())
	}
}

func TestACutOffServerReportsThatTheOutcomeIsUnknown(t *testing.T) {
	needs.SkipIf(t, servers.NetworkPossible())
	n, err := servers.NewNetwork(3)
	ok(t, err)
	t.Cleanup(n.Close)
	s := serve(t, servers.Options{Network: n})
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

func TestServersFindTheirOwnLines(t *testing.T) {
	dir := t.TempDir()
	addresses := freeAddresses(t, 3)
	file := filepath.Join(dir, "servers")
	writeFile(t, file, strings.Join(addresses, "\n"))
	var all []*programProcess
	for range 3 {
		all = append(all, program(t, dir, "server", "--cluster", file, "--init"))
	}
	waitOutput(t, "three ids and a leader", func() bool {
		code, stdout, _ := call(t, "", "status", file)
		return code == cli.ExitOK && !strings.Contains(stdout, "no answer")
	}, all[0].check, all[1].check, all[2].check)
	prints(t, []string{"append", file, "1"}, "[1]\n")
	for i := 1; i <= 3; i++ {
		if _, err := os.Stat(filepath.Join(dir, "paxos-data", fmt.Sprintf("server-%d", i))); err != nil {
			t.Errorf("server %d: %v", i, err)
		}
	}
	for _, p := range all {
		p.stopCleanly()
	}
}

func TestTheLastLogLineOmitsCountersThatAreZero(t *testing.T) {
	t.Parallel()
	s := serve(t, servers.Options{Count: 1})
	ok(t, s.Stop())
	_, line, _ := strings.Cut(s.log(1), " stopped: ")
	if line, _, _ = strings.Cut(line, "\n"); !strings.Contains(line, " length=0 ") || !strings.Contains(line, " fsyncs=") || strings.Count(line, "=0") > 2 {
		t.Errorf("stopped: %s", line)
	}
}
