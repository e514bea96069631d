package servers

import (
	"paxos/server/listclient"
)

// mergeVersions sets the versions of the cluster and its members from what all servers report.
func (v *ClusterView) mergeVersions() {
	for _, s := range v.Servers {
		if s.Status != nil {
			v.ClusterVersion = max(v.ClusterVersion, s.Status.ClusterVersion)
		}
	}
	for _, s := range v.Servers {
		if m, known := v.versionOf(s); known {
			m.TooOld = m.Version < v.ClusterVersion
			v.Versions = append(v.Versions, m)
		}
	}
}

// versionOf returns what a server reports of itself, or else the lowest version that another member remembers of it.
func (v *ClusterView) versionOf(s ServerView) (lowest listclient.MemberVersion, known bool) {
	for _, reporter := range v.Servers {
		if reporter.Status == nil || reporter.Status.Removed {
			continue
		}
		for _, m := range reporter.Status.Versions {
			switch {
			case m.ID != s.ID:
			case m.ID == reporter.ID:
				return m, true
			case !known || m.Version < lowest.Version:
				lowest = m
				known = true
			}
		}
	}
	return lowest, known
}
