package cli

import (
	"errors"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/sys/terminal"
)

// ProtectingFileVar adds a flag that names a file without which a protection is off. The flag
// refuses an empty value, which usually comes from a variable that is not set.
func ProtectingFileVar(flags *pflag.FlagSet, path *string, name, usage string) {
	flags.Var((*protectingFile)(path), name, usage)
}

type protectingFile string

func (f *protectingFile) Set(path string) error {
	if path == "" {
		return errors.New("name a file, or omit the flag; an empty value does not turn the protection off")
	}
	*f = protectingFile(path)
	return nil
}

func (f *protectingFile) String() string { return string(*f) }

func (*protectingFile) Type() string { return "string" }

func namesProtection(f *pflag.Flag) bool {
	_, ok := f.Value.(*protectingFile)
	return ok
}

// InsecureVar adds the flag --insecure. effect describes what it permits.
func InsecureVar(flags *pflag.FlagSet, insecure *bool, effect string) {
	flags.BoolVar(insecure, "insecure", false, effect+" (also "+EnvInsecure+"=true)")
}

// ProtectionsFromEnvironment is FlagsFromEnvironment for --insecure and the flags from ProtectingFileVar.
func ProtectionsFromEnvironment(cmd *cobra.Command) error {
	return FlagsFromEnvironment(cmd, func(f *pflag.Flag) bool { return namesProtection(f) || f.Name == "insecure" })
}

// CommandLine returns the command of this process, for a remedy that adds a flag to it.
func CommandLine() string { return terminal.ShellWords(append([]string{"paxos"}, os.Args[1:]...)...) }
