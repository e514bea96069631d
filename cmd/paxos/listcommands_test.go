package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	servercmd "paxos/cmd/paxos/internal/servers"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/sys/terminal"
)

func TestValuesAreAppendedAndListed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		for _, c := range []struct{ args, want string }{
			{"append FILE 007", "[7]\n"},
			{"append FILE -5 --server 2", "[7, -5]\n"},
			{"append --server 3 FILE -6", "[7, -5, -6]\n"},
			{"append FILE -q -- -8", "3\n"},
			{`append FILE --string a"b`, `[7, -5, -6, -8, "a\"b"]` + "\n"},
			{"append FILE 7 --string --quiet", "5\n"},
			{"list FILE", "7\n-5\n-6\n-8\n\"a\\\"b\"\n\"7\"\n"},
			{"list FILE --from 1 --limit 2", "-5\n-6\n"},
			{"list FILE --from 4 --json", `{"index":4,"value":"a\"b"}` + "\n" + `{"index":5,"value":"7"}` + "\n"},
			{"list FILE --from 7", ""},
			{"list FILE --from 1 --follow --limit 1", "-5\n"},
		} {
			s.says(c.want, arguments(c.args, "FILE", s.File())...)
		}
		code, stdout, stderr := call(t, "", "list", s.File(), "--local", "--server", "2", "--limit", "1")
		if code != cli.ExitOK || stdout != "7\n" || !strings.Contains(stderr, " old") {
			t.Errorf("--local: exit code %d, %q, %q; want a value, and how old it is", code, stdout, stderr)
		}
	})
}

func TestAListIsFollowedUntilASignal(t *testing.T) {
	s := serveProcesses(t, servers.Options{})
	s.paxos("append", s.File(), "1", "-q")
	dir := t.TempDir()
	out := dir + "/out"
	follow := programTo(t, dir, out, "list", s.File(), "--follow")
	for n := 2; n < 5; n++ {
		s.paxos("append", s.File(), fmt.Sprint(n), "-q")
		follow.until("the new value", func() bool { return readFile(t, out) == numbers(1, n) })
	}
	follow.stopCleanly()
}

func TestTheStatusIsThatOfAllServers(t *testing.T) {
	s := serveProcesses(t, servers.Options{})
	s.paxos("append", s.File(), "1")
	ok(t, s.Wait(s.ctx, "all to have caught up", func() bool { return s.Ready(s.ctx, 1) && s.Ready(s.ctx, 2) && s.Ready(s.ctx, 3) }))
	release := strings.Fields(given(t, "", "version"))[1]
	// Busy servers may answer late, and busy leaders may change,
	// so the status is requested until it is as expected.
	s.tells("", func(table string) bool {
		lines := strings.Split(strings.TrimSpace(table), "\n")
		return len(lines) == 5 && lines[4] == "Healthy voters: 3 of 3; 1 more may fail." && strings.HasPrefix(lines[0], "ID ") && strings.HasSuffix(lines[0], " RELEASE") &&
			strings.Count(table, " "+release+"\n") == 3 && strings.Count(table, "follower") == 2 && strings.Count(table, "leader ") == 1
	})
	s.Process(3).Kill()
	leader := 0
	s.tells("--json", func(text string) bool {
		var v servercmd.ClusterView
		ok(t, json.Unmarshal([]byte(text), &v))
		down := v.Servers[2]
		if down.Status != nil || !strings.Contains(down.Error, "connection refused") {
			t.Errorf("the status of a killed server is %+v", down)
		}
		leader = int(v.Leader)
		return (leader == 1 || leader == 2) && v.Servers[leader-1].Status != nil && v.Servers[leader-1].Status.Length == 1
	})
	s.tells("", func(table string) bool { return strings.Contains(table, "no answer: connect: connection refused") })

	ok(t, s.Process(leader).Pause())
	code, table, stderr := call(t, "", "status", s.File(), "--timeout", "0.3")
	if code != cli.ExitFailed || !strings.Contains(table, "no answer: timed out") || !strings.Contains(stderr, "no majority") {
		t.Errorf("with one of three: exit code %d, %s\n%s", code, stderr, table)
	}
	ok(t, s.Process(leader).Resume())
}

// tells waits until `paxos status` prints the expected output.
func (s serving) tells(flag string, right func(text string) bool) {
	s.t.Helper()
	last := ""
	err := s.Wait(s.ctx, "the status", func() bool {
		_, stdout, stderr := call(s.t, "", arguments("status FILE "+flag, "FILE", s.File())...)
		last = stdout + stderr
		return stdout != "" && right(stdout)
	})
	if err != nil {
		s.t.Errorf("%v; last:\n%s", err, last)
	}
}

func TestTheLeadershipIsHandedOver(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		leader, err := s.WaitLeader(s.ctx)
		ok(t, err)
		for n := range 3 {
			to := (leader+n)%3 + 1
			if got := s.transfer("--to", fmt.Sprint(to)); got != fmt.Sprintf("server %d leads\n", to) {
				t.Errorf("--to %d printed %q", to, got)
			}
			s.paxos("append", s.File(), "1")
		}
		if got := s.transfer(); !strings.HasSuffix(got, " leads\n") {
			t.Errorf("printed %q", got)
		}
	})
}

func TestTheMembersAreListed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		table := s.paxos("member", "list", s.File())
		for i := 1; i <= 3; i++ {
			if !strings.Contains(table, fmt.Sprintf("%d   %s  yes\n", i, s.Address(i))) {
				t.Errorf("no member %d in\n%s", i, table)
			}
		}
		if got := s.paxos("member", "list", s.File(), "--json"); !strings.HasPrefix(got, `{"members":[{"id":1,"address":"`+s.Address(1)+`","voter":true}`) {
			t.Errorf("in JSON: %s", got)
		}
	})
}

func TestWrongUsageOfTheListServersExitsWith2(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "s", "127.0.0.1:1\nn2\n")
	writeFile(t, "bad", "n1\nn1\n")
	writeFile(t, "empty-token", "\n")
	writeFile(t, "cert", "x")
	wrongUsage(t, [][2]string{
		{"server", `"cluster" not set`},
		{"server --cluster none", "none"},
		{"server --cluster bad", "bad:2: n1:5000 is already listed at bad:1"},
		{"server --cluster s --node n3", "server n3:5000 is not in the cluster file"},
		{"server --cluster s --join", "--join requires --node"},
		{"server --cluster s --join --node n3", "--join requires --data-dir"},
		{"server --cluster s --port 0", "--port 0"},
		{"server --cluster s --reserve -1", "--reserve -1"},
		{"server --cluster s --log-level loud", "loud"},
		{"server --cluster s --cluster-name a\tb", "--cluster-name"},
		{"server --cluster s --tls-cert cert", "must be set together"},
		{"server --cluster s --tls-cert cert --tls-key cert", "--tls-cert cert"},
		{"server --cluster s --peer-ca cert", "--peer-ca requires --tls-cert"},
		{"server --cluster s --token-file empty-token", "empty-token"},
		{"server --cluster s --token-file none", "none"},
		{"server --cluster s --max-connections 1", "--max-connections"},
		{"start-servers", "missing argument"},
		{"start-servers bad", "bad:2"},
		{"start-servers s --temporary --data-dir d", "--temporary excludes --data-dir"},
		{"start-servers s --reserve -1", "--reserve -1"},
		{"append s", "missing argument"},
		{"append s x", "--string"},
		{"append s 1 --server 3", "servers 1 to 2"},
		{"append s 1 --server -1", "--server"},
		{"append s 1 --timeout 0", "--timeout"},
		{"append s 1 --tls-ca none", "--tls-ca"},
		{"append s 1 --tls-ca cert", "no PEM certificate found"},
		{"append s --string \xff", "UTF-8"},
		{"list bad", "bad:2"},
		{"list s --follow --local", "follow local"},
		{"status none", "none"},
		{"leader transfer", "missing argument"},
		{"member add s http://n1", "host:port"},
		{"member remove s x", "is not an id"},
		{"member remove s 0", "is not an id"},
		{"member replace s 1", "missing argument"},
		{"member replace s n1 n2", "is not an id"},
	})
}

func TestAppendNamesQuietInsteadOfFloodingATerminal(t *testing.T) {
	t.Parallel()
	s := serveProcesses(t, servers.Options{Count: 1})
	onTerminal := func(value string) string {
		terminal, master := needs.Terminal(t)
		shown := make(chan []byte)
		go func() {
			all, _ := io.ReadAll(master) // a closed terminal ends with an error
			shown <- all
		}()
		if code := inProcess(t).run(t.Context(), []string{"append", s.File(), value}, strings.NewReader(""), terminal, t.Output()); code != cli.ExitOK {
			t.Errorf("append %s: exit code %d", value, code)
		}
		terminal.Close()
		return string(<-shown)
	}
	if got := onTerminal("1"); got != "[1]\r\n" {
		t.Errorf("a short list is shown as %q", got)
	}
	long := `"` + strings.Repeat("x", 16_000) + `"`
	for range 70 {
		s.paxos("append", s.File(), long, "--quiet")
	}
	for _, value := range []string{"2", "true"} {
		if got := onTerminal(value); !strings.HasPrefix(got, "appended;") || !strings.Contains(got, "--quiet") || !strings.Contains(got, "paxos list "+terminal.ShellWords(s.File())) || len(got) > 1000 {
			t.Errorf("want a confirmation and a hint, got %d bytes: %.200q", len(got), got)
		}
	}
	if got := s.paxos("append", s.File(), "3"); got != "[1, "+strings.Repeat(long+", ", 70)+"2, true, 3]\n" {
		t.Errorf("a pipe got %d bytes: %.200q", len(got), got)
	}
}

func TestAValueCannotControlATerminalAndAPipeGetsItExactly(t *testing.T) {
	t.Parallel()
	const value = "a\u009b2J\u202eb"
	s := serveProcesses(t, servers.Options{Count: 1})
	s.paxos("append", s.File(), "--string", value)
	for _, args := range [][]string{
		{"list", s.File()}, {"list", s.File(), "--json"}, {"append", s.File(), "1"}, {"export", s.File()},
		{"inspect", "list", s.DataDir(1), "--output", "json"},
		{"list", s.File(), "--format", "text"}, {"export", s.File(), "--format", "text"},
	} {
		contains(t, s.paxos(args...), value)
		terminal, master := needs.Terminal(t)
		code := inProcess(t).run(t.Context(), args, strings.NewReader(""), terminal, t.Output())
		terminal.Close()
		shown, _ := io.ReadAll(master) // a closed terminal ends with an error
		if code != cli.ExitOK || !strings.Contains(string(shown), `a\u009b2J\u202eb`) {
			t.Errorf("%s: exit code %d, and the terminal got %q", args, code, shown)
		}
	}
}
