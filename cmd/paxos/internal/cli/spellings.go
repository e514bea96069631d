package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// FlagsAsArguments lets cmd, which requires own arguments, take the values of
// some flags as further ones: "acceptor 1 paxos.conf".
func FlagsAsArguments(cmd *cobra.Command, own int, flags ...string) {
	cmd.Args = cobra.RangeArgs(own, own+len(flags))
	// This hook runs before PreRunE, in which commands check their flags.
	cmd.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		unset := slices.DeleteFunc(slices.Clone(flags), cmd.Flags().Changed)
		for i, arg := range args[own:] {
			if i == len(unset) {
				return fmt.Errorf("unexpected argument %q; usage: %s", arg, cmd.UseLine())
			}
			if err := cmd.Flags().Set(unset[i], arg); err != nil {
				return ExplainFlagError(cmd, err)
			}
		}
		return nil
	}
}

// AcceptOutput makes "--output json" and "-o json" other spellings of --json, if cmd has that flag.
// Only the help of the root command describes them.
func AcceptOutput(cmd *cobra.Command) {
	if flags := cmd.Flags(); flags.Lookup("json") != nil {
		flags.VarPF(outputFlag{flags}, "output", "o", "`FORMAT` of the output: table or json").Hidden = true
	}
}

// outputFlag is --output. It stores its value in --json.
type outputFlag struct{ flags *pflag.FlagSet }

func (f outputFlag) Set(format string) error {
	switch format {
	case "json":
		return f.flags.Set("json", "true")
	case "table":
		return f.flags.Lookup("json").Value.Set("false") // --json does not count as given
	}
	return errors.New("want table or json")
}

func (f outputFlag) String() string {
	if f.flags.Lookup("json").Value.String() == "true" {
		return "json"
	}
	return "table"
}

func (outputFlag) Type() string { return "string" }
