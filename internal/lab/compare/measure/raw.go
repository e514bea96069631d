package measure

import (
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/system"
	"paxos/internal/sys/terminal"
)

// Raw contains all measurements.
type Raw struct {
	Started    time.Time
	CPUs       int
	Systems    []SystemInfo
	Conditions []ConditionInfo
	Samples    []Sample
	Timelines  []Timeline
	Timings    []Timing
}

// SystemInfo describes a system, with its measurements outside of phases.
type SystemInfo struct {
	Name string
	Ours bool
	// Bare reports whether it is not a replicated log, but a bound for the others.
	Bare bool `json:",omitempty"`
	// Server reports whether the load came from a client process, not from inside a replica.
	Server bool `json:",omitempty"`
	What   string
	Reads  system.ReadCalls `json:",omitzero"`
	// Again is the number of phases that failed and were repeated.
	Again int
	// FailOvers are the times from each kill of the leader's
	// process until an operation was acknowledged again.
	FailOvers []time.Duration `json:",omitempty"`
	// Idle has an element for each window at rest.
	Idle []Idle `json:",omitempty"`
}

// ConditionInfo describes a condition, and what it amounted to on this machine.
type ConditionInfo struct {
	system.Condition
	DelayedBy     string `json:",omitempty"` // what delayed the packets
	Phase, Warmup time.Duration
	List          List `json:",omitzero"`
	// RoundTripP50 and FsyncP50 are the median times of a TCP round trip and of an fdatasync, without load.
	RoundTripP50, FsyncP50 time.Duration
	// Stolen is the share of the wanted CPU time that a hypervisor gave to other machines during the rounds.
	Stolen float64
}

// Load is what a system is asked to do in a phase.
type Load struct {
	Payload  int          `json:"payload_bytes"`
	InFlight int          `json:"in_flight,omitempty"` // of a closed loop
	Rate     int          `json:"rate,omitempty"`      // arrivals per second of an open loop
	At       system.Place `json:"at,omitempty"`
	// Everywhere sends the load to each server at once.
	Everywhere bool    `json:"everywhere,omitempty"`
	Op         load.Op `json:"op,omitempty"`
	// Local allows a server to answer a read of entries from its own state.
	Local bool `json:"local,omitempty"`
	// Watchers and Replayers are the readers beside a load.Watched, in addition to the watcher that it times.
	Watchers  int `json:"watchers,omitempty"`
	Replayers int `json:"replayers,omitempty"`
	// LogStep is what a write-ahead log alone does with batches of PerSync records: a commit or a replay.
	LogStep string `json:"log_step,omitempty"`
	PerSync int    `json:"per_sync,omitempty"`
	// Language is that of the client, unless it is Go. Only clients in the same language are compared.
	Language string `json:"language,omitempty"`
}

// String describes the load for a reader.
func (l Load) String() string {
	what := terminal.Number(l.Payload) + " B"
	if l.LogStep != "" {
		return terminal.Number(l.PerSync) + " × " + what + ": " + l.LogStep
	}
	if l.Language != "" {
		if l.Op == load.Verify {
			return l.Language + ": replay"
		}
		return l.Language + ": " + terminal.Count(l.InFlight, "append", "appends") + " in flight"
	}
	switch l.Op {
	case load.Read:
		what = "linearizable reads"
	case load.Post:
		what = "POSTs of " + terminal.Number(load.PostValues) + " × " + what
	case load.ReadAny:
		what = "reads of any entry"
	case load.ReadNewest:
		what = "reads of the newest entries"
	case load.ReadPage:
		what = "reads of pages of " + terminal.Number(load.PageEntries)
	case load.Single:
		return "single writes of " + what + " on " + terminal.Count(l.InFlight, "connection", "connections")
	}
	if l.Local {
		what = "local " + what
	}
	if l.Rate > 0 {
		what += ", " + terminal.Number(l.Rate) + " arrivals/s"
	} else {
		what += ", " + terminal.Number(l.InFlight) + " in flight"
	}
	switch {
	case l.Op == load.Watched:
		what += ", beside " + l.Readers()
	case l.Everywhere:
		what += " at each server"
	case l.At == system.Follower:
		what += " at a follower"
	}
	return what
}

// Readers describes the readers beside a load.Watched.
func (l Load) Readers() string {
	switch {
	case l.Watchers > 0:
		return terminal.Count(l.Watchers, "watcher", "watchers")
	case l.Replayers > 0:
		return terminal.Count(l.Replayers, "replaying consumer", "replaying consumers")
	}
	return "no readers"
}

// Sample is the measurement of one phase of one system.
type Sample struct {
	Condition string
	System    string
	Load      Load
	Round     int
	Rounds    int // of its series
	load.Result
	Shares  []float64     // for Load.Everywhere: each server's share of the operations, beginning with the leader
	CPU     time.Duration // of all processes, from before the phase until the system was idle again
	PeakRSS int64         // total of the replicas' processes
	Anon    int64         // anonymous part of it at the end of the phase
	Client  int64         // of the process that generated the load, if it is not a replica
	Syncs   uint64        // of the replicas, over the same time; 0 if the machine cannot count them
	Written int64         // bytes written by the disk with all data, over the same time
}
