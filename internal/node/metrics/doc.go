// Package metrics exports the figures of a process (node.Figures)
// to Prometheus, for the multicast roles and the list servers.
//
// [NewRegistry] is the entry point. It contains all metrics of a process, to which a server
// adds those of its HTTP requests. families.go and roles.go list the metrics, one per line, and
// which roles have them. docs/reference/metrics.md lists recommended alerts, and a table that is written
// from the HELP texts.
//
// A scrape queries the event loop of the process once, between two iterations. If the
// loop does not answer within a second, for example because its disk hangs, the scrape
// contains only what is known without it, and paxos_loop_unanswered_seconds rises.
package metrics
