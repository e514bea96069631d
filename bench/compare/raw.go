package compare

import (
	"time"

	"paxos/internal/bench/load"
)

// Raw contains all measurements.
type Raw struct {
	Started  time.Time
	CPUs     int
	Rounds   int
	Phase    time.Duration
	Warmup   time.Duration
	Payloads []int
	InFlight []int
	Systems  []SystemInfo
	Samples  []Sample
	// Uncounted is the reason why no fsyncs were counted; empty if they were.
	Uncounted string
	// FsyncP50 is the median time of an fdatasync on this machine in this run.
	FsyncP50 time.Duration
	// Stolen is the share of the wanted CPU time that a hypervisor gave to other machines during the rounds.
	Stolen float64
}

// SystemInfo describes a system, with its measurements outside of phases.
type SystemInfo struct {
	Name string
	Ours bool
	// Bare reports whether it is not a replicated log, but a bound for the others.
	Bare bool `json:",omitempty"`
	What string
	// Idle is the share of one core that its processes used while there was no load.
	Idle float64
	// Again is the number of phases that were repeated because the leader was lost.
	Again int
	// FailOvers are the times from each kill of the leader's
	// process until an operation was acknowledged again.
	FailOvers []time.Duration `json:",omitempty"`
}

// Sample is the measurement of one phase of one system.
type Sample struct {
	System   string
	Payload  int
	InFlight int
	Round    int
	load.Result
	CPU     time.Duration // of all processes, from before the phase until the system was idle again
	PeakRSS int64         // total of the replicas' processes
	Anon    int64         // anonymous part of it at the end of the phase
	Client  int64         // of the process that generated the load, if it is not a replica
	Syncs   uint64        // of the replicas, over the same time
	Written int64         // bytes written by the disk with all data, over the same time
}
