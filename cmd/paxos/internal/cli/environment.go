package cli

import (
	"cmp"
	"os"

	"github.com/spf13/cobra"
)

// Environment variables. They override the config file, and flags override them.
const (
	EnvInterface = "PAXOS_INTERFACE"
	EnvCluster   = "PAXOS_CLUSTER"
	EnvLogLevel  = "PAXOS_LOG_LEVEL"
	EnvKeyFile   = "PAXOS_KEY_FILE"
	EnvMetrics   = "PAXOS_METRICS"
	EnvWindow    = "PAXOS_WINDOW"
)

// FlagOrEnv returns the flag's value if it was given, else the environment's, else otherwise.
func FlagOrEnv(cmd *cobra.Command, flag, env, otherwise string) string {
	if f := cmd.Flags().Lookup(flag); f.Changed {
		return f.Value.String()
	}
	return cmp.Or(os.Getenv(env), otherwise)
}
