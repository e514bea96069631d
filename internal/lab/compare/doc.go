// Command compare compares three durable replicas of this project's
// systems with those of others, side by side on this machine:
//
//	cd internal/lab/compare && go run . --help
//
// It is a separate Go module, so that the systems it
// compares with are not dependencies of the main module.
//
//   - writes.go, single.go, readers.go, bulk.go, long.go, wal.go, clients.go: the published comparisons, each with its flags
//     and default loads; run.go: what they share; show.go: prints an earlier report;
//     limits.go: loads that probe the windows and queues of this project;
//   - measure: what is measured, in which order, and how;
//   - system: how each system is started, where its load is generated, and the delays of the network and the disk;
//   - peer: the programs that run the systems, with all settings; paxos/internal/lab/bench/load: their load;
//   - replica: communication between this program and its children;
//   - listload: the loads of readers, crowds and bulk work;
//   - report: medians, ratios, and the tables and plots for docs/reference/performance.md.
package main
