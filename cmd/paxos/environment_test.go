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
		"PAXOS_PORT":         "tcp://10.0.0.1:5000", // Kubernetes sets it for a Service called paxos
		"PAXOS_INIT":         "true",
		"PAXOS_JOIN":         "true",
		"PAXOS_HOLD_VERSION": "2",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			failsWith(t, cli.ExitUsage, []string{"server", "--cluster", "none"}, "paxos server: "+name+": ")
		})
	}
}

func TestTheLimitOfTheLogHasAVariable(t *testing.T) {
	t.Setenv("PAXOS_LOG_BYTES", "31MiB")
	for _, args := range [][]string{{"server", "--cluster", "none"}, {"start-servers", "none"}, {"acceptor", "--id", "1", "--config", "none"}} {
		failsWith(t, cli.ExitUsage, args, "PAXOS_LOG_BYTES: ", "want at least 32MiB")
	}
}

func TestACommandsOwnClusterInheritsNoSettings(t *testing.T) {
	growth, _, err := lab.NewBench().Find([]string{"growth"})
	if err != nil {
		t.Fatal(err)
	}
	start := servers.NewStartServers()
	for _, cmd := range []*cobra.Command{start, lab.NewDemo(), lab.NewBench(), growth, lab.NewTorture()} {
		for name, stays := range map[string]bool{
			"PAXOS_LISTEN": false, cli.EnvCluster: false, cli.EnvInterface: false, cli.EnvKeyFile: false, cli.EnvWindow: false,
			cli.EnvLogLevel: cmd == start, cli.EnvMetrics: cmd == start, "PAXOS_PLANTED": true, "GOGC": true,
		} {
			t.Setenv(name, "1")
			if cmd.PreRun != nil {
				cmd.PreRun(cmd, nil)
			}
			if _, got := os.LookupEnv(name); got != stays {
				t.Errorf("%s: %s stays: %t, want %t", cmd.Name(), name, got, stays)
			}
		}
	}
}
