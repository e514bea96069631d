package servers

import (
	"cmp"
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

// flagsFromEnvironment sets the flags that were not given from their variables.
//
// A variable for --init or --join is an error. Both create a store and are only for the first
// start, but an environment file applies to every start: after the loss of a disk, the server
// would vote with an empty store.
func flagsFromEnvironment(cmd *cobra.Command) error {
	var errs []error
	for _, flag := range []string{"init", "join"} {
		if name := cli.VariableOf(flag); os.Getenv(name) != "" && !cmd.Flags().Changed(flag) {
			errs = append(errs, fmt.Errorf("%s: not possible as a variable, because it would apply to every start; use --%s for the first one", name, flag))
		}
	}
	// Other unknown variables cause only a warning. But an operator who has set this one counts on a way back.
	if name := cli.VariableOf("hold-version"); cmp.Or(os.Getenv(name), "0") != "0" {
		errs = append(errs, fmt.Errorf("%s: this release has no version holds; unset the variable, which gives up the way back to the held version", name))
	}
	return cmp.Or(errors.Join(errs...), cli.FlagsFromEnvironment(cmd, func(*pflag.Flag) bool { return true }))
}

// DropVariables returns the PreRun of a command that starts a cluster of its own, which inherits only the settings in keep.
func DropVariables(keep ...string) func(*cobra.Command, []string) {
	return func(*cobra.Command, []string) { process.DropSettings(keep...) }
}

// unknownVariables returns the variables with our prefix that neither cmd nor a role reads.
func unknownVariables(cmd *cobra.Command) (names []string) {
	known := []string{cli.EnvInterface, cli.EnvKeyFile, cli.EnvWindow} // of the roles
	cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, cli.VariableOf(f.Name)) })
	for _, setting := range os.Environ() {
		name, _, _ := strings.Cut(setting, "=")
		if strings.HasPrefix(name, cli.EnvPrefix) && !slices.Contains(known, name) {
			names = append(names, name)
		}
	}
	return names
}
