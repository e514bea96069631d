// Command paxos is the project's only binary: the multicast roles acceptor, proposer, learner and
// client, the list servers and their command-line clients, tools for stores and backups, a
// benchmark, and a demo that runs a cluster on one host.
//
// This package holds flags, signals and wiring. Each command is in the file of its name:
// `paxos inspect votes` is in inspect_votes.go. `paxos member add` has no file of its own and is in
// member.go. Code that several commands share is in shared_*.go:
//
//   - shared_help.go: the layout of --help;
//   - shared_exit.go: exit codes and the errors that they belong to;
//   - shared_output.go: reports as text and in JSON;
//   - shared_process.go: signals, memory, addresses that are not up yet;
//   - shared_roles.go: flags, environment and config file of the multicast roles;
//   - shared_environment.go: flags of a list server from environment variables;
//   - shared_servers.go: flags and client of the commands that query list servers, and --max-value;
//   - shared_security.go: certificates and tokens; shared_metrics.go: --metrics;
//   - shared_retention.go: what trim and retention share; shared_limits.go: sizes and ages as flags;
//   - shared_entries.go: how list and export read a list that is trimmed;
//   - shared_repair.go: the plan that repair and restore print before they ask for confirmation.
package main
