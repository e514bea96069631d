package cli

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// sourceRelease is the release that this source will be. Raise it after each release.
const sourceRelease = "0.9-dev"

// pseudoVersion matches the version that Go makes up for a commit without a tag, and captures the commit.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})(\+|$)`)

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

// ProgramVersion returns the release with the details of the build. linked is the version that
// the linker gave the program. If it is empty, the tag of the module is used, or else sourceRelease.
func ProgramVersion(linked string) string {
	info, _ := debug.ReadBuildInfo()
	return versionLine(linked, cmp.Or(info, &debug.BuildInfo{}))
}

func versionLine(linked string, info *debug.BuildInfo) string {
	var tag, commit, dirty string
	if pseudo := pseudoVersion.FindStringSubmatch(info.Main.Version); pseudo != nil {
		commit = ", commit " + pseudo[1] // 'go install' of a commit records it nowhere else
	} else if info.Main.Version != "(devel)" {
		tag = info.Main.Version
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = ", commit " + s.Value[:min(12, len(s.Value))]
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = " with changes"
		}
	}
	return fmt.Sprintf("%s (%s %s/%s%s%s)", cmp.Or(linked, tag, sourceRelease), runtime.Version(), runtime.GOOS, runtime.GOARCH, commit, dirty)
}
