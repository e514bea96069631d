// Command paxos is the project's only binary: the multicast roles acceptor, proposer, learner and
// client, the list servers and their command-line clients, tools for stores and backups, a
// benchmark, and a demo that runs a cluster on one host.
//
// This package handles signals and builds the tree of commands. Its tests run the whole program.
// The commands are in the packages below internal, each in the file of its name: `paxos inspect votes`
// is in internal/store/inspect_votes.go.
//
//   - roles: the multicast roles, their acceptors and their key;
//   - servers: list servers, and the commands that send requests to them;
//   - store: commands that read, copy, trim or repair what a cluster has stored;
//   - lab: the demo, benchmarks, the simulator and fault tests;
//   - cli: what these four share, and the commands that describe the program.
//
// The packages lines and demo, also below internal, know no commands or flags.
package main
