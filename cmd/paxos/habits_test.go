package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testbed"
)

func TestMistakesGetASuggestionOrTheUsage(t *testing.T) {
	t.Chdir(t.TempDir())
	wrongUsage(t, [][2]string{
		{"aceptor", "did you mean 'paxos acceptor'?"},
		{"aceptor --id 1", "did you mean 'paxos acceptor'?"},
		{"verify data", "did you mean 'paxos inspect verify'?"},
		{"tail servers", "'paxos list FILE --last 10 --follow' prints the last values"},
		{"tail -f servers", "'paxos list FILE --last 10 --follow'"},
		{"dump", "'paxos export SOURCE' prints the list, and 'paxos inspect wal DIR'"},
		{"snapshot save backup.db", "'paxos backup SOURCE FILE' saves the list"},
		{"Compact", "'paxos retention FILE --bytes SIZE' and 'paxos trim FILE --before N' bound the list by deleting"},
		{"inspect tail", "did you mean 'paxos inspect wal'?"},
		{"member servers", "the commands are: add, list,"},
		{"status servers --jsno", "did you mean '--json'?"},
		{"acceptor -config=x", "did you mean '--config'?"},
		{"server --data x", "did you mean '--data-dir'?"},
		{"append --cluster servers 4", "usage: paxos append FILE VALUE"},
		{"inspect data", "no such folder"},
		{"demo 100", `unexpected argument "100"; usage: paxos demo`},
		{"append servers two words", `unexpected argument "words"`},
		{"append servers", "missing argument; usage: paxos append FILE VALUE"},
		{"acceptor 1 --id 2 --config x", `unexpected argument "1"`},
		{"acceptor paxos.conf", `invalid argument "paxos.conf" for "--id"`},
		{"status servers --output yaml", "want table or json"},
		{"status sevrers", "no such file"},
		{"status 127.0.0.1:99999", "bad port"},
		{"status http://127.0.0.1:5000/v1/status", "without a path"},
		{"status http://ada:secret@127.0.0.1:5000", `"...@127.0.0.1:5000"`},
	})
}

func TestTheCallOfTheOldClientGetsAnAppendThatWorks(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 1})
		t.Chdir(t.TempDir())
		host, port, _ := strings.Cut(s.Address(1), ":")
		writeFile(t, "servers", s.Address(1))
		writeFile(t, "hosts", host)
		for _, c := range [][2]string{
			{"servers 1", "[1]\n"},
			{"hosts --port " + port + " --server 1 2", "[1, 2]\n"},
			{"--server 1 servers -3", "[1, 2, -3]\n"},
		} {
			wrongUsage(t, [][2]string{{"client " + c[0], ": paxos append " + c[0] + "\n"}})
			s.says(c[1], strings.Fields("append "+c[0])...)
		}
		if _, _, stderr := call(t, "", "client", "my servers", "1"); !strings.Contains(stderr, "paxos append 'my servers' 1\n") {
			t.Errorf("the file is not quoted: %s", stderr)
		}
		for _, args := range []string{"client", "client 1 paxos.conf --port 1", "client --id 1 paxos.conf 1", "learner servers 1"} {
			if code, _, stderr := call(t, "", strings.Fields(args)...); code != cli.ExitUsage || strings.Contains(stderr, "append") {
				t.Errorf("paxos %s is not a call of the old client, but exits with %d: %s", args, code, stderr)
			}
		}
	})
}

func TestEveryMistypedCommandGetsASuggestion(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, cmd := range allCommands(newRoot())[1:] {
		wrongUsage(t, [][2]string{{strings.TrimPrefix(cmd.CommandPath(), "paxos ") + "q", "'" + cmd.CommandPath() + "'"}})
	}
}

func TestTheFirstScreenOfHelpNamesEveryCommand(t *testing.T) {
	const screen = 24
	lines := strings.Split(given(t, "", "--help"), "\n")[:screen]
	words := strings.Fields(strings.ReplaceAll(strings.Join(lines, " "), ",", " "))
	for _, cmd := range newRoot().Commands() {
		if cmd.IsAvailableCommand() && !slices.Contains(words, cmd.Name()) {
			t.Errorf("the first %d lines lack %q", screen, cmd.Name())
		}
	}
}

func TestArgumentsStandForFlags(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "good.conf", testConfig)
	writeFile(t, "servers", "127.0.0.1:1\n")
	writeFile(t, "empty", "")
	wrongUsage(t, [][2]string{
		{"acceptor 4 good.conf", "if acceptor 4 was added"},
		{"proposer --id 1 none.conf", "open none.conf"},
		{"learner 1 none.conf", "open none.conf"},
		{"client 1 none.conf", "open none.conf"},
		{"acceptor 1 good.conf --receive-buffer 4GiB", "4294967296"},
		{"acceptors add 4 none.conf", "open none.conf"},
		{"server servers 127.0.0.1:2", "127.0.0.1:2 is not in the cluster file"},
		{"status good.conf --tls", "only for list servers"},
		{"retention good.conf --tls", "only for list servers"},
		{"trim empty --before 1 --tls", "no servers"},
	})
}

func TestEveryCommandWithJSONTakesAllItsSpellings(t *testing.T) {
	for _, spelling := range []string{"--json", "--output json", "-o json"} {
		seen := 0
		for _, cmd := range allCommands(newRoot()) {
			if cmd.Flags().Lookup("json") == nil && cmd.Flags().Lookup("output") == nil {
				continue
			}
			seen++
			ok(t, cmd.ParseFlags(strings.Fields(spelling)))
			if on, _ := cmd.Flags().GetBool("json"); !on {
				t.Errorf("%s ignores %s", cmd.CommandPath(), spelling)
			}
		}
		if seen < 30 {
			t.Errorf("only %d commands print JSON", seen)
		}
	}
}

func TestOtherSpellingsPrintTheSame(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{})
		s.says("[7]\n", "append", s.Address(1), "7")
		s.says("7\n", "list", "http://"+s.Address(2)+"/")
		s.says("7\n", "export", "127.0.0.1:1,"+s.Address(3))
		s.says("ok\n", "health", s.URL(1, ""))
		s.says(s.paxos("version"), "--version")
		if code, out, _ := call(t, "", "list", "https://"+s.Address(1), "--timeout", "0.2"); code != cli.ExitFailed {
			t.Errorf("https was read without TLS: exit code %d, %s", code, out)
		}
		alias := strings.Replace(s.Address(1), "127.0.0.1", "localhost", 1)
		if _, table, _ := call(t, "", "status", alias, "--timeout", "20"); strings.Count(table, "\n1 ") != 1 || !strings.Contains(table, s.Address(3)) {
			t.Errorf("want each member once:\n%s", table)
		}

		// A running store has decisions beyond its checkpoint.
		store := s.paxos("inspect", s.DataDir(1))
		if !regexp.MustCompile(`applied +[1-9]`).MatchString(store) {
			t.Errorf("the append is not shown as applied:\n%s", store)
		}
		ok(t, s.Stop())
		for command, dir := range map[string]string{"store": s.DataDir(1), "diff": s.Dir()} {
			before, _, found := strings.Cut(s.paxos("inspect", dir, "--json"), ",\n  \"overview\": {")
			if want := s.paxos("inspect", command, dir, "--output", "json"); !found || before+"\n}\n" != want {
				t.Errorf("want the object of %s, and then the overview:\n%s\ngot:\n%s", command, want, before)
			}
		}
		contains(t, s.paxos("inspect", s.Dir()), "stopped cleanly")
	})
}
