package cli

import (
	"errors"
	"os"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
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

// WarnIfEmpty logs a warning if the variable of a protecting flag exists, but is empty.
func WarnIfEmpty(log hclog.Logger, variable string) {
	if value, exists := os.LookupEnv(variable); exists && value == "" {
		log.Warn("ignored an empty environment variable, so its protection may be off; name a file in it, or remove it", "variable", variable)
	}
}
