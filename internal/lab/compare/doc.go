// Command bench compares three durable replicas of this project's
// systems with those of others, side by side on this machine:
//
//	cd internal/lab/compare && go run . --help
//
// It is a separate Go module, so that the systems it
// compares with are not dependencies of the main module.
//
//   - writes.go, single.go, readers.go, bulk.go, long.go, wal.go: the published comparisons, each with its flags
//     and default loads; run.go: what they share; show.go: prints an earlier report;
//     limits.go: loads that probe the windows and queues of this project;
//   - condition: the delays of the network and the disk;
//   - compare: what is measured, and in which order;
//   - system: how each system is started, and where its load is generated;
//   - peer: the programs that run the systems, with all settings; paxos/internal/lab/bench/load: their load;
//   - listload: the loads of readers, crowds and bulk work;
//   - logs: package wal and other write-ahead logs, without replication;
//   - measure: CPU time, memory, fsyncs, round trip; replica:
//     communication between this program and its children;
//   - report: medians, ratios, and the tables and plots for docs/reference/performance.md;
//   - raftfsm: the adapter of docs/library/from-raft.md, which needs hashicorp/raft, too.
package main
