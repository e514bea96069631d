// Package measure runs the comparison. For each condition, a child process starts the systems,
// runs short phases of load on them in turn, and measures the processes before and after each phase.
//
// run.go has the parent, job.go the child, phase.go one phase, long.go a long run of one
// system, bulk.go and bulk_files.go the work on a whole list, and build.go the build of the programs.
// logs*.go measure write-ahead logs alone, without replication: package wal and its peers.
// clients.go measures the clients for other languages, and idle.go the systems at rest.
// The result is [Raw]: every phase as measured. Package report computes medians from it.
//
// Processes are measured from outside, in the same way for all systems:
// their CPU time and peak memory from /proc, and their fsyncs as counted by the kernel.
// A [Witness] records the delays of the machine itself.
//
// The fsyncs are counted with perf_event_open at the tracepoints of the system calls
// fsync, fdatasync, sync_file_range, msync, sync and syncfs. This slows nothing down
// and needs no program, and no system can hide or invent a sync. It requires root and
// tracefs; without them [CountSyncs] returns an error for which [CannotCount] is true.
package measure
