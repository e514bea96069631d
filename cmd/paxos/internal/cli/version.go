package cli

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
)

// NewVersion returns the command "version".
func NewVersion() *cobra.Command {
	return &cobra.Command{
		Use:         "version",
		Short:       "Print the version",
		Example:     "  paxos version",
		Annotations: ExitsTo(ExitUsage),
		Args:        cobra.NoArgs,
		RunE: Action(func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "paxos", cmd.Root().Version)
			return err
		}),
	}
}

// ProgramVersion returns the version with the details of the build. linked is the version
// that the linker gave the program. If it is empty, the build information is used.
func ProgramVersion(linked string) string {
	info, _ := debug.ReadBuildInfo()
	return strings.TrimPrefix(versionLine(linked, info), "paxos ")
}

func versionLine(version string, info *debug.BuildInfo) string {
	var commit, dirty string
	if info != nil {
		version = cmp.Or(version, info.Main.Version)
		for _, s := range info.Settings {
			switch {
			case s.Key == "vcs.revision":
				commit = ", commit " + s.Value[:min(12, len(s.Value))]
			case s.Key == "vcs.modified" && s.Value == "true":
				dirty = " with changes"
			}
		}
	}
	return fmt.Sprintf("paxos %s (%s %s/%s%s%s)", cmp.Or(version, "(devel)"), runtime.Version(), runtime.GOOS, runtime.GOARCH, commit, dirty)
}
