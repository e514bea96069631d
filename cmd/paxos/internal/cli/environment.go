package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Environment variables. They override the config file, and flags override them.
const (
	EnvInterface = "PAXOS_INTERFACE"
	EnvCluster   = "PAXOS_CLUSTER"
	EnvLogLevel  = "PAXOS_LOG_LEVEL"
	EnvKeyFile   = "PAXOS_KEY_FILE"
	EnvInsecure  = "PAXOS_INSECURE"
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

// EnvPrefix begins the names of all variables.
const EnvPrefix = "PAXOS_"

// VariableOf returns the environment variable for a flag: PAXOS_DATA_DIR for data-dir.
func VariableOf(flag string) string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// FlagsFromEnvironment sets the selected flags from their variables, unless they were given.
// An empty variable counts as missing, but is an error for a flag from ProtectingFileVar.
func FlagsFromEnvironment(cmd *cobra.Command, selected func(*pflag.Flag) bool) error {
	var errs []error
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		name := VariableOf(f.Name)
		value, exists := os.LookupEnv(name)
		switch {
		case !exists || f.Changed || !selected(f):
		case value != "":
			if err := cmd.Flags().Set(f.Name, value); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", name, cmd.FlagErrorFunc()(cmd, err)))
			}
		case namesProtection(f):
			errs = append(errs, fmt.Errorf("%s is empty: name a file, or unset the variable; an empty value does not turn the protection off", name))
		}
	})
	return errors.Join(errs...)
}
