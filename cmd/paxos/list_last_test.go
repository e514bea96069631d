package main

import (
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
)

func TestListPrintsTheLastValuesThatAreRetained(t *testing.T) {
	s := serveProcesses(t, servers.Options{Count: 1})
	last := func(flags string) []string {
		return append([]string{"list", s.File(), "--last"}, strings.Fields(flags)...)
	}
	s.says("", last("3")...)
	for _, v := range []string{"0", "1", "2", "3"} {
		s.paxos("append", s.File(), v, "--quiet")
	}
	s.says("0\n1\n2\n3\n", last("9")...)
	s.paxos("trim", s.File(), "--before", "2", "--yes")
	for flags, want := range map[string]string{
		"0": "", "1": "3\n", "1 --local": "3\n", "2 --limit 1": "2\n", "3": "2\n3\n", "3 --follow --limit 2": "2\n3\n",
	} {
		if got := given(t, "", last(flags)...); got != want {
			t.Errorf("--last %s: %q, want %q", flags, got, want)
		}
	}
	failsWith(t, cli.ExitUsage, last("1 --from 2"), "from", "last")

	out := filepath.Join(t.TempDir(), "out")
	p := programTo(t, t.TempDir(), out, last("1 --follow")...)
	p.until("the last value", func() bool { return readFile(t, out) == "3\n" })
	s.paxos("append", s.File(), "4", "--quiet")
	p.until("the new value", func() bool { return readFile(t, out) == "3\n4\n" })
	p.stopCleanly()
}
