package servers

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/process"
)

const envPrefix = "PAXOS_"

// variableOf returns the environment variable for a flag: PAXOS_DATA_DIR for data-dir.
func variableOf(flag string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// flagsFromEnvironment sets the flags that were not given from their variables. An empty
// variable counts as missing.
//
// A variable for --init or --join is an error. Both create a store and are only for the first
// start, but an environment file applies to every start: after the loss of a disk, the server
// would vote with an empty store.
func flagsFromEnvironment(cmd *cobra.Command) error {
	var errs []error
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		name := variableOf(f.Name)
		value := os.Getenv(name)
		switch {
		case value == "" || f.Changed:
		case f.Name == "init" || f.Name == "join":
			errs = append(errs, fmt.Errorf("%s: not possible as a variable, because it would apply to every start; use --%s for the first one", name, f.Name))
		default:
			if err := cmd.Flags().Set(f.Name, value); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", name, cmd.FlagErrorFunc()(cmd, err)))
			}
		}
	})
	return errors.Join(errs...)
}

// DropVariables returns the PreRun of a command that starts a cluster of its own, which inherits only the
// settings in keep. It warns of a variable that asks for a protection for which the command has a flag.
func DropVariables(keep ...string) func(*cobra.Command, []string) {
	return func(cmd *cobra.Command, _ []string) {
		for _, flag := range cli.OmittedProtections(cmd) {
			if _, exists := os.LookupEnv(variableOf(flag)); exists {
				cli.StderrOf(cmd)("warning: only 'paxos server' reads %s, so its protection is off; use --%s", variableOf(flag), flag)
			}
		}
		process.DropSettings(keep...)
	}
}

// unknownVariables returns the variables with our prefix that neither cmd nor a role reads.
func unknownVariables(cmd *cobra.Command) (names []string) {
	known := []string{cli.EnvInterface, cli.EnvKeyFile, cli.EnvWindow} // of the roles
	cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, variableOf(f.Name)) })
	for _, setting := range os.Environ() {
		name, _, _ := strings.Cut(setting, "=")
		if strings.HasPrefix(name, envPrefix) && !slices.Contains(known, name) {
			names = append(names, name)
		}
	}
	return names
}
