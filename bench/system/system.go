package system

import (
	"context"
	"slices"
)

// Host is the environment in which systems are started.
type Host struct {
	Dir      string // parent directory of all systems
	Programs string // directory of the programs that Packages returns, and of paxos
	// Spare adds a second proposer and a second client where there would be one, for FailOver.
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
	// What briefly describes what runs, and where the load is generated.
	What string
	// programs are the programs below package peer that the system needs.
	programs []string
	start    func(context.Context, *Running, Host) error
}

// Programs that are used in more than one place.
const (
	paxosProposer = "paxosproposer"
	paxosClient   = "paxosclient"
	etcdServer    = "etcdserver"
	etcdClient    = "etcdclient"
	bareProgram   = "bare"
)

// All contains all systems, this project's first, then its peers.
var All = []System{
	{"paxos-roles", Ours, "3 acceptors, 1 proposer, 1 learner; load in the leader's process", []string{paxosProposer}, startRoles},
	{"paxos-roles-udp", Ours, "the same; UDP client in a process of its own", []string{paxosClient}, startRolesUDP},
	{"paxos-servers", Ours, "3 list servers; Go client over HTTP in a process of its own", []string{paxosClient}, startServers},
	{"paxos-engine", Ours, "the library paxos/engine, 3 processes; load in the leader's process", []string{"paxosengine"}, startLibrary(replicas)},
	{"raft-wal", Peer, "hashicorp/raft with raft-wal, 3 processes; load in the leader's process", []string{"hashicorp"}, startLibrary(replicas)},
	{"raft-boltdb", Peer, "hashicorp/raft with raft-boltdb, 3 processes; load in the leader's process", []string{"hashicorp"}, startLibrary(replicas)},
	{"dragonboat", Peer, "dragonboat with its default log (pebble), 3 processes; load in the leader's process", []string{"dragonboat"}, startLibrary(replicas)},
	{"dragonboat-tan", Peer, "dragonboat with its log tan, 3 processes; load in the leader's process", []string{"dragonboat"}, startLibrary(replicas)},
	{"etcd-embedded", Peer, "3 etcd servers; etcd's client without a connection, in the leader's process", []string{etcdServer}, startEmbedded},
	{"etcd", Peer, "3 etcd servers; gRPC client in a process of its own, at the leader", []string{etcdServer, etcdClient}, startEtcd},
	{"bare", Bare, "no protocol: a leader streams to two followers, and all three only write and sync", []string{bareProgram}, startLibrary(replicas)},
	{"bare-servers", Bare, "the same, with a client in a process of its own", []string{bareProgram}, startBare(replicas)},
	{"bare-http", Bare, "the same, with the Go client of the list servers over HTTP", []string{bareProgram, paxosClient}, startBareHTTP},
	{"bare-roles", Bare, "like bare-servers, but the leader stores nothing, and streams to four followers", []string{bareProgram}, startBare(roleProcesses)},
	{"bare-proposer", Bare, "the same, with the load in the leader's process", []string{bareProgram}, startLibrary(roleProcesses)},
}

// Packages returns the Go packages, in the module paxos/bench, of the programs that systems need.
func Packages(all []System) (names []string) {
	for _, s := range all {
		for _, program := range s.programs {
			if name := "paxos/bench/peer/" + program; !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// Names returns the names of all systems.
func Names() (names []string) {
	for _, s := range All {
		names = append(names, s.Name)
	}
	return names
}
