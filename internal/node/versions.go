package node

import (
	"paxos/internal/core/version"
	"paxos/protocol"
)

// MemberVersion is what a member last reported of its version. docs/reference/upgrade.md lists the versions.
type MemberVersion struct {
	ID      protocol.NodeID
	Version int  // of its release
	TooOld  bool // Version is below the cluster's, so the member cannot catch up until it is upgraded
}

// setVersions sets the cluster's version, and the versions of those members that have reported one.
func (st *Status) setVersions(reports version.Reports) {
	st.ClusterVersion = int(version.Oldest)
	for _, m := range st.Members {
		if r, known := reports[m.ID]; known {
			st.Versions = append(st.Versions, MemberVersion{ID: m.ID, Version: int(r.Runs), TooOld: r.Runs < version.Oldest})
		}
	}
}
