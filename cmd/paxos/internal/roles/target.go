package roles

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/config"
	"paxos/internal/sys/input"
)

// Target has the flags of a command that works on list servers, which
// its argument FILE names, or on the multicast roles, which --config or that argument names.
type Target struct {
	Servers cli.ListFlags // its Timeout applies to the roles, too
	Roles   Flags

	serversOnly, rolesOnly []string // names of flags
}

// Register adds the flags and the optional argument to cmd.
func (t *Target) Register(cmd *cobra.Command) {
	addFlags := func(register func(*cobra.Command)) (names []string) {
		var part cobra.Command
		part.Flags().SortFlags = false
		register(&part)
		part.Flags().VisitAll(func(flag *pflag.Flag) {
			cmd.Flags().AddFlag(flag)
			if flag.Name != "timeout" {
				names = append(names, flag.Name)
			}
		})
		return names
	}
	t.Roles.LogLevel = "warn"
	t.serversOnly = addFlags(t.Servers.Register)
	t.rolesOnly = addFlags(t.Roles.RegisterNetwork)
	cmd.Flags().Lookup("config").Usage = "config `FILE` of the multicast roles; see 'paxos help config-file'"
	cmd.Args = cobra.MaximumNArgs(1)
}

// Check returns a usage error unless the command line names one cluster, and has only flags for its kind.
// After it, Roles.Config is set if and only if the command works on the roles.
func (t *Target) Check(cmd *cobra.Command, args []string) error {
	if (len(args) == 0) == (t.Roles.Config == "") {
		return cli.Fail(cli.ExitUsage, errors.New("name one cluster: the cluster FILE or HOST:PORT of list servers, or --config FILE of the multicast roles"))
	}
	if len(args) > 0 && isConfigFile(args[0]) {
		t.Roles.Config = args[0]
	}
	unused := t.rolesOnly
	owner := "the multicast roles (--config)"
	if t.Roles.Config != "" {
		unused = t.serversOnly
		owner = "list servers (a cluster FILE)"
	}
	for _, name := range unused {
		if cmd.Flags().Changed(name) {
			return cli.Fail(cli.ExitUsage, fmt.Errorf("--%s is only for %s", name, owner))
		}
	}
	return nil
}

// isConfigFile reports whether a file is a valid config file of the roles, which no cluster file is.
func isConfigFile(path string) bool {
	if info, err := os.Stat(path); path == input.Stdin || err != nil || !info.Mode().IsRegular() {
		return false // a stream cannot be read twice
	}
	_, err := config.Load(nil, path)
	return err == nil
}
