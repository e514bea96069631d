package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/compat"
)

func TestNoCommandFlagOrExitCodeIsGone(t *testing.T) {
	var commands, flags []string
	for _, cmd := range allCommands(newRoot()) {
		for _, name := range append([]string{cmd.Name()}, cmd.Aliases...) {
			path := strings.TrimSuffix(cmd.CommandPath(), cmd.Name()) + name
			commands = append(commands, path)
			cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
				flags = append(flags, fmt.Sprintf("%s --%s %s", path, f.Name, f.Value.Type()))
			})
		}
	}
	var codes []string
	for name, code := range map[string]int{
		"done": cli.ExitOK, "failed": cli.ExitFailed, "usage": cli.ExitUsage, "refused": cli.ExitRefused, "storage": cli.ExitStorage, "corrupt": cli.ExitCorrupt, "trimmed": cli.ExitTrimmed,
	} {
		codes = append(codes, fmt.Sprint(code, " ", name))
	}
	compat.Keep(t, "exit", codes)
	compat.Keep(t, "command", commands)
	compat.Keep(t, "flag", flags)
}
