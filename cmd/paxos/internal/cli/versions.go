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
	cmd.Flags().Var(f, "hold-version", "keep the cluster from using the features of versions after `N`, so that an upgrade can be undone; 1: release 0.2, 2: release 0.3")
}

// Set implements pflag.Value.
func (f *HoldFlag) Set(text string) error {
	n, err := strconv.Atoi(text)
	if err != nil || n != 0 && version.Number(n).Check() != nil {
		return fmt.Errorf("want a version from %d to %d, as 'paxos status' shows it, or 0 for no hold", version.V1, version.Latest)
	}
	*f = HoldFlag(n)
	return nil
}

func (f *HoldFlag) String() string { return strconv.Itoa(int(*f)) }

// Type implements pflag.Value.
func (f *HoldFlag) Type() string { return "int" }

// VersionCell returns a member's cell in the column VERSION.
func VersionCell(members []listclient.MemberVersion, id protocol.NodeID) string {
	for _, m := range members {
		if m.ID == id {
			return strconv.Itoa(m.Version)
		}
	}
	return "-"
}

// VersionLines describes the cluster's version, its hold, and the members that are too old. It is empty if cluster is 0, for unknown.
func VersionLines(role protocol.Role, cluster int, members []listclient.MemberVersion) string {
	if cluster == 0 {
		return ""
	}
	var text strings.Builder
	fmt.Fprintf(&text, "The features in use need version %d or later.\n", cluster)
	holders := map[int][]string{}
	for _, m := range members {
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
