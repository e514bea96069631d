package cli

import (
	"fmt"
	"slices"
	"strconv"

	"paxos/internal/core/control"
	"paxos/protocol"
	"paxos/server/listclient"
)

// Versions formats the versions of a cluster and its members for 'paxos status'.
type Versions struct {
	Cluster int // 0: unknown
	Members []listclient.MemberVersion
}

// Shown reports whether the versions say anything about an upgrade.
func (v Versions) Shown() bool {
	notOldest := func(m listclient.MemberVersion) bool { return m.Version != int(control.OldestVersion) }
	return slices.ContainsFunc(v.Members, notOldest)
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

// Lines names the members that are too old.
func (v Versions) Lines(role protocol.Role) (text string) {
	for _, m := range v.Members {
		if m.TooOld {
			text += fmt.Sprintf("Upgrade %s %s: it has last reported version %d, but the cluster needs %d.\n", role, m.ID, m.Version, v.Cluster)
		}
	}
	return text
}
