package cli

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"paxos/internal/core/version"
	"paxos/protocol"
	"paxos/server/listclient"
)

// HoldFlag is --hold-version, which all members have. It is 0 without a hold.
type HoldFlag int

// Register adds the flag to cmd.
func (f *HoldFlag) Register(cmd *cobra.Command) {
	cmd.Flags().Var(f, "hold-version", "keep the cluster from using the features of versions after `N`, so that an upgrade can be undone; docs/reference/upgrade.md lists the version of each release")
}

// Set implements pflag.Value.
func (f *HoldFlag) Set(text string) error {
	n, err := strconv.Atoi(text)
	if err != nil || n != 0 && version.Number(n).Check() != nil {
		return fmt.Errorf("want a version from %d to %d, as in the table of releases in docs/reference/upgrade.md, or 0 for no hold", version.V1, version.Latest)
	}
	*f = HoldFlag(n)
	return nil
}

func (f *HoldFlag) String() string { return strconv.Itoa(int(*f)) }

// Type implements pflag.Value.
func (f *HoldFlag) Type() string { return "int" }

// Versions formats the versions of a cluster and its members for 'paxos status'.
type Versions struct {
	Cluster int // 0: unknown
	Members []listclient.MemberVersion
}

// Shown reports whether the versions say anything about an upgrade or downgrade.
func (v Versions) Shown() bool {
	heldOrDifferent := func(m listclient.MemberVersion) bool { return m.Hold != 0 || m.Version != v.Members[0].Version }
	return v.Cluster > int(version.V1) || slices.ContainsFunc(v.Members, heldOrDifferent)
}

// Heading returns a tab and the heading of the table's last column, or nothing if the versions are not shown.
func (v Versions) Heading() string {
	if !v.Shown() {
		return ""
	}
	return "\tVERSION"
}

// Cell is like Heading, for the row of a member.
func (v Versions) Cell(id protocol.NodeID) string {
	if !v.Shown() {
		return ""
	}
	for _, m := range v.Members {
		if m.ID == id {
			return "\t" + strconv.Itoa(m.Version)
		}
	}
	return "\t-"
}

// Lines describes the cluster's version, its hold, and the members that are too old. It is empty if the versions are not shown.
func (v Versions) Lines(role protocol.Role) string {
	if v.Cluster == 0 || !v.Shown() {
		return ""
	}
	var text strings.Builder
	fmt.Fprintf(&text, "The features in use need version %d or later.\n", v.Cluster)
	holders := map[int][]string{}
	for _, m := range v.Members {
		if m.Hold != 0 {
			holders[m.Hold] = append(holders[m.Hold], fmt.Sprintf("%s %s", role, m.ID))
		}
		if m.TooOld {
			fmt.Fprintf(&text, "Upgrade %s %s: it runs version %d, and cannot catch up.\n", role, m.ID, m.Version)
		}
	}
	for _, hold := range slices.Sorted(maps.Keys(holders)) {
		fmt.Fprintf(&text, "Held at version %d by %s. To finish the upgrade, restart without --hold-version.\n", hold, strings.Join(holders[hold], ", "))
	}
	return text.String()
}
