package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/sys/terminal"
)

const oldPath = "/proposer/client-request"

func TestTheOldClientFindsWhatItKnows(t *testing.T) {
	simulate(t, func(t *testing.T) {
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
	})
}

func TestOldRequestsAreAppendsEach(t *testing.T) {
	simulate(t, func(t *testing.T) {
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
	})
}

func TestEachServerIsKilledInTurnAndNothingIsLost(t *testing.T) {
	s := serveProcesses(t, servers.Options{})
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
	simulate(t, func(t *testing.T) {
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
	})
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

func TestAServerWhoseLineHasMovedIsNotNew(t *testing.T) {
	simulate(t, func(t *testing.T) {
		dir := t.TempDir()
		s := serve(t, servers.Options{Count: 1})
		s.paxos("append", s.File(), "1")
		s.Process(1).Kill()
		store := filepath.Join(dir, "paxos-data", "server-1")
		ok(t, os.Mkdir(filepath.Dir(store), 0o755))
		ok(t, os.Rename(s.DataDir(1), store))
		file := filepath.Join(dir, "servers")
		writeFile(t, file, "127.0.0.1:1\n"+s.Address(1)+"\n")
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second) // it would wait for its peer
		defer cancel()
		var stderr bytes.Buffer
		code := inProcess(t).run(ctx, []string{"server", file, s.Address(1), "--init-all"}, strings.NewReader(""), io.Discard, &stderr)
		if code != cli.ExitRefused || !strings.Contains(stderr.String(), "--data-dir "+terminal.ShellWords(store)) {
			t.Errorf("exit code %d: %s", code, &stderr)
		}
	})
}
