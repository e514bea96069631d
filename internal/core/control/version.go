package control

import "paxos/protocol"

// Version is the number of a version. Each has all features of the lower ones.
type Version int

// A new version also needs an encoding in encoding.go, and a row in docs/reference/upgrade.md.
const (
	OldestVersion Version = 3 // that may take part in a cluster; release 0.4 is the first with it
	LatestVersion Version = 3 // of this release
)

// VersionRemedy is for a process below OldestVersion.
const VersionRemedy = "stop all processes that run such a release, and upgrade them (docs/reference/upgrade.md)"

// Feature is a kind of command that a member may be unable to apply.
type Feature uint8

// The features.
const (
	FeatureRetention Feature = iota // protocol.Retain
	FeatureBatches                  // protocol.Batch
)

var features = [...]struct {
	name  string
	since Version
}{
	FeatureRetention: {name: "trims and retention policies", since: 2},
	FeatureBatches:   {name: "atomic and conditional appends", since: 2},
}

// String returns the feature's name, in the plural.
func (f Feature) String() string { return features[f].name }

// Has reports whether a process of version n understands a feature.
func (n Version) Has(f Feature) bool { return n >= features[f].since }

// VersionReport is what a process reports of itself.
type VersionReport struct {
	Runs    Version
	Machine bool // the process has a state machine, which needs each command of the list
}

// VersionReports are those of some processes of one role.
type VersionReports map[protocol.NodeID]VersionReport

// Permits reports whether the process lets its cluster begin to use a feature.
func (r VersionReport) Permits(f Feature) bool { return r.Runs.Has(f) && !r.Machine }
