package version

import (
	"fmt"

	"paxos/protocol"
)

// Number is a version. Each has all features of the lower ones.
type Number int

// The versions. A new one also needs an encoding in package control, and a row in docs/reference/upgrade.md.
const (
	V1     Number = 1 // releases 0.1 and 0.2
	V2     Number = 2 // release 0.3
	V3     Number = 3 // releases 0.4 to 0.8
	Latest        = V3
)

// Feature is something that not all versions have.
type Feature uint8

// The features.
const (
	Reporting   Feature = iota // members ask each other for their versions
	Retention                  // protocol.Retain
	Batches                    // protocol.Batch
	Notes                      // the entries of package internal/core/notes
	Founding                   // protocol.Founding
	Sightings                  // protocol.ProgressReport
	Comparisons                // protocol.Compare
	Holds                      // Report.Hold
	Links                      // protocol.LinkReport and protocol.Ping
	Indexes                    // storage.BucketSections
	Handles                    // handles of sessions stay below 2^53
)

var features = [...]struct {
	name     string
	since    Number
	listOnly bool // a node with a state machine does not permit it
}{
	Reporting:   {name: "version reports", since: V2},
	Retention:   {name: "trims and retention policies", since: V2, listOnly: true},
	Batches:     {name: "atomic and conditional appends", since: V2, listOnly: true},
	Notes:       {name: "time, terms and metadata", since: V2},
	Founding:    {name: "founding ids", since: V3},
	Sightings:   {name: "sightings", since: V3},
	Comparisons: {name: "comparisons on request", since: V3},
	Holds:       {name: "holds", since: V3},
	Links:       {name: "link reports", since: V3},
	Indexes:     {name: "indexes of chunks", since: V3},
	Handles:     {name: "short session ids", since: V3},
}

// String returns the feature's name, in the plural.
func (f Feature) String() string { return features[f].name }

// Since returns the first version that has the feature.
func (f Feature) Since() Number { return features[f].since }

// Has reports whether a process of version n understands a feature.
func (n Number) Has(f Feature) bool { return n >= f.Since() }

// Check returns an error unless this release knows version n.
func (n Number) Check() error {
	if n < V1 || n > Latest {
		return fmt.Errorf("unknown version %d: this release has versions %d to %d", n, V1, Latest)
	}
	return nil
}

// Report is what a process reports of itself.
type Report struct {
	Runs    Number
	Hold    Number // below Runs: the cluster must not begin to use the features of later versions; 0: no hold
	Machine bool   // the process has a state machine
}

// Reports are those of some processes of one role.
type Reports map[protocol.NodeID]Report

// HoldsBack reports whether the process has a hold that excludes a feature.
func (r Report) HoldsBack(f Feature) bool { return r.Hold != 0 && !r.Hold.Has(f) }

// Permits reports whether the process lets its cluster begin to use a feature.
func (r Report) Permits(f Feature) bool {
	return r.Runs.Has(f) && !r.HoldsBack(f) && !(r.Machine && features[f].listOnly)
}
