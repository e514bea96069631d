package version

import "paxos/protocol"

// Number is a version. Each has all features of the lower ones.
type Number int

// A new version also needs an encoding in package control, and a row in docs/reference/upgrade.md.
const (
	Oldest Number = 3 // that may take part in a cluster; release 0.4 is the first with it
	Latest Number = 3 // of this release
)

// Remedy is for a process below Oldest.
const Remedy = "stop all processes that run such a release, and upgrade them (docs/reference/upgrade.md)"

// Feature is a kind of command that a member may be unable to apply.
type Feature uint8

// The features.
const (
	Retention Feature = iota // protocol.Retain
	Batches                  // protocol.Batch
)

var features = [...]struct {
	name  string
	since Number
}{
	Retention: {name: "trims and retention policies", since: 2},
	Batches:   {name: "atomic and conditional appends", since: 2},
}

// String returns the feature's name, in the plural.
func (f Feature) String() string { return features[f].name }

// Has reports whether a process of version n understands a feature.
func (n Number) Has(f Feature) bool { return n >= features[f].since }

// Report is what a process reports of itself.
type Report struct {
	Runs    Number
	Machine bool // the process has a state machine, which needs each command of the list
}

// Reports are those of some processes of one role.
type Reports map[protocol.NodeID]Report

// Permits reports whether the process lets its cluster begin to use a feature.
func (r Report) Permits(f Feature) bool { return r.Runs.Has(f) && !r.Machine }
