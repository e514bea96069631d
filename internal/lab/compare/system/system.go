package system

import (
	"context"
	"slices"

	"paxos/internal/lab/bench/load"
)

// Host is the environment in which systems are started.
type Host struct {
	Dir      string // parent directory of all systems
	Programs string // directory of the programs that Programs returns, and of paxos
	// Spare adds a second proposer and a second client where there would be one, for FailOver and RunBesideReaders.
	Spare bool
}

// Kind is the part of a system in the comparison.
type Kind int

const (
	Peer Kind = iota
	Ours      // belongs to this project
	Bare      // no replicated log: a bound for the others
)

// System is one system of the comparison.
type System struct {
	Name string
	Kind Kind
	// Server reports whether the load comes from a client process. Otherwise it is generated inside a replica.
	Server bool
	// Default reports whether the system is measured unless others are chosen.
	Default bool
	// What briefly describes what runs, and where the load is generated.
	What string
	// Reads names the calls that read entries. It is zero unless the system keeps a list.
	Reads ReadCalls
	// programs are the programs below package peer that the system needs.
	programs []string
	can      ability
	start    func(context.Context, *Running, Host) error
}

// ReadCalls names a system's fastest call for each consistency. A name is empty if there is no such call.
type ReadCalls struct {
	Linearizable string `json:",omitempty"`
	Local        string `json:",omitempty"`
}

// Programs that are used in more than one place.
const (
	paxosProposer = "paxosproposer"
	paxosClient   = "paxosclient"
	etcdServer    = "etcdserver"
)

// ability is a set of loads that a system supports, in addition to a closed loop at its leader.
type ability int

const (
	openLoop ability = 1 << iota
	atFollower
)

// Supports reports whether the system can be measured with a load.
func (s System) Supports(p load.Phase, at Place) bool {
	if p.Op.OnList() && !s.KeepsList() || p.Op.ReadsEntries() && !p.Local && s.Reads.Linearizable == "" {
		return false
	}
	return (p.Rate == 0 || s.can&openLoop != 0) && (at == Leader || s.can&atFollower != 0)
}

// KeepsList reports whether the system supports the loads of readers and crowds.
func (s System) KeepsList() bool { return s.Reads != ReadCalls{} }

// All contains all systems: servers, then libraries, each with this project's first.
var All = []System{
	{Name: "paxos-servers", Kind: Ours, Server: true, Default: true, What: "3 list servers, and their Go client over HTTP",
		Reads:    ReadCalls{Linearizable: "HTTP GET", Local: "HTTP GET, `consistency=local`"},
		programs: []string{paxosClient}, can: openLoop | atFollower, start: startServers},
	{Name: "paxos-roles-udp", Kind: Ours, Server: true, Default: true, What: "3 acceptors, a proposer and a learner, and their UDP client",
		programs: []string{paxosClient}, start: startRolesUDP},
	{Name: "nats", Server: true, Default: true, What: "3 NATS servers with one JetStream stream and `sync_interval: always`, and their Go client",
		Reads:    ReadCalls{Local: "direct get, batched for pages"},
		programs: []string{"nats"}, can: openLoop | atFollower, start: startPeerServers},
	{Name: "etcd", Server: true, Default: true, What: "3 etcd servers, and their gRPC client",
		Reads:    ReadCalls{Linearizable: "gRPC Range", Local: "gRPC Range, serializable"},
		programs: []string{etcdServer, "etcdclient"}, can: openLoop | atFollower, start: startPeerServers},
	{Name: "paxos-engine", Kind: Ours, Default: true, What: "the library paxos/engine",
		programs: []string{"paxosengine"}, can: openLoop | atFollower, start: startLibrary},
	{Name: "paxos-engine-large", Kind: Ours, What: "the library paxos/engine, set up for commands of 1 MiB",
		programs: []string{"paxosengine"}, can: openLoop | atFollower, start: startLibrary},
	{Name: "paxos-roles", Kind: Ours, What: "3 acceptors, a proposer and a learner",
		programs: []string{paxosProposer}, start: startRoles},
	{Name: "raft-wal", Default: true, What: "hashicorp/raft with raft-wal",
		programs: []string{"hashicorp"}, can: openLoop, start: startLibrary},
	{Name: "raft-boltdb", What: "hashicorp/raft with raft-boltdb",
		programs: []string{"hashicorp"}, can: openLoop, start: startLibrary},
	{Name: "dragonboat", What: "dragonboat with its default log (pebble)",
		programs: []string{"dragonboat"}, can: openLoop | atFollower, start: startLibrary},
	{Name: "dragonboat-tan", Default: true, What: "dragonboat with its log tan",
		programs: []string{"dragonboat"}, can: openLoop | atFollower, start: startLibrary},
	{Name: "etcd-embedded", What: "3 etcd servers, called without a connection",
		programs: []string{etcdServer}, can: openLoop | atFollower, start: startEmbedded},
	{Name: "bare", Kind: Bare, Default: true, What: "no protocol: a leader streams to two followers, and all three only write and sync",
		programs: []string{"bare"}, can: openLoop, start: startLibrary},
}

// Named returns the systems that have one of the names, in the order of All.
func Named(names []string) []System {
	return slices.DeleteFunc(slices.Clone(All), func(s System) bool { return !slices.Contains(names, s.Name) })
}

// Programs returns the directories, below package peer, of the programs that systems need.
func Programs(all []System) (names []string) {
	for _, s := range all {
		names = append(names, s.programs...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Names returns the names of all systems.
func Names() (names []string) {
	for _, s := range All {
		names = append(names, s.Name)
	}
	return names
}
