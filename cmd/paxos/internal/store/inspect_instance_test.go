package store

import (
	"bufio"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"paxos/inspect"
	"paxos/internal/lab/testutil/ensure"
)

func TestTheTextForOneIndexIsShort(t *testing.T) {
	var p inspect.Proposal
	for index := range uint64(1000) {
		p.Items = append(p.Items, "a run")
		p.Commands = append(p.Commands, inspect.Command{Index: &index, Text: fmt.Sprint("word-", index)})
	}
	text := func(only *uint64) string {
		var out strings.Builder
		l := &inspection{cmd: new(cobra.Command), out: bufio.NewWriter(&out)}
		l.cmd.SetContext(t.Context())
		ensure.NoError(t, l.end(l.explanation(inspect.Explanation{Values: []inspect.Proposal{p}}, only)))
		return out.String()
	}
	if got := text(p.Commands[500].Index); len(got) > 400 || !strings.Contains(got, "word-500\n  (999 other commands") {
		t.Errorf("for an index:\n%.500s", got)
	}
	if got := strings.Count(text(nil), "word-"); got != len(p.Commands) {
		t.Errorf("%d commands for an instance", got)
	}
}
