package main

import (
	"os"
	"testing"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/lab"
	"paxos/cmd/paxos/internal/servers"
)

func TestAWrongVariableIsAUsageError(t *testing.T) {
	for name, value := range map[string]string{
		"PAXOS_PORT": "tcp://10.0.0.1:5000", // Kubernetes sets it for a Service called paxos
		"PAXOS_INIT": "true",
		"PAXOS_JOIN": "true",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			failsWith(t, cli.ExitUsage, []string{"server", "--cluster", "none"}, "paxos server: "+name+": ")
		})
	}
}

func TestServersOfOneCommandDoNotShareTheVariablesOfAServer(t *testing.T) {
	for _, cmd := range []*cobra.Command{servers.NewStartServers(), lab.NewBench(), lab.NewTorture()} {
		for name, want := range map[string]string{"PAXOS_LISTEN": "", "PAXOS_CLUSTER": "", "PAXOS_LOG_LEVEL": "info", "PAXOS_METRICS": "info"} {
			t.Setenv(name, "info")
			cmd.PreRun(cmd, nil)
			if got := os.Getenv(name); got != want {
				t.Errorf("%s: %s is %q, want %q", cmd.Name(), name, got, want)
			}
		}
	}
}
