package node

import (
	"cmp"
	"fmt"

	"paxos/internal/core/version"
	"paxos/list"
	"paxos/node/internal/features"
	"paxos/protocol"
	"paxos/storage"
)

// MemberVersion is what a member last reported of its version. docs/reference/upgrade.md lists the versions.
type MemberVersion struct {
	ID      protocol.NodeID
	Version int  // of its release
	Hold    int  // the lower version at which it holds the cluster; 0: none
	TooOld  bool // Version is below the cluster's, so the member cannot catch up until it is upgraded
}

// memberVersions returns the versions of those members that have reported one.
func memberVersions(members []Member, reports version.Reports, cluster version.Number) (all []MemberVersion) {
	for _, m := range members {
		if r, known := reports[m.ID]; known {
			all = append(all, MemberVersion{ID: m.ID, Version: int(r.Runs), Hold: int(r.Hold), TooOld: r.Runs < cluster})
		}
	}
	return all
}

// report returns what the process reports of its version.
func (o *Options) report() version.Report {
	return version.Report{Runs: o.environment.version, Hold: version.Number(o.HoldVersion), Machine: o.Images}
}

// checkVersions returns an error if the options have a version that this release does not know.
func (o *Options) checkVersions() error {
	own := o.report()
	if err := cmp.Or(own.Hold, version.Latest).Check(); err != nil {
		return fmt.Errorf("check Options.HoldVersion: %w", err)
	}
	return own.Runs.Check()
}

// checkStoredVersion returns an error unless a process can apply its stored list, and the decisions after it.
func checkStoredVersion(runs version.Number, l *list.State, decisions []protocol.Decision) error {
	if required := max(features.ClusterVersion(l), version.OfDecisions(decisions)); required > runs {
		return fmt.Errorf("%w: its list needs version %d, but this process runs version %d: upgrade it", storage.ErrForeign, required, runs)
	}
	return nil
}
