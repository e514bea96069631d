// Package measure measures processes from outside, in the same way for all systems:
// their CPU time and peak memory from /proc, and their fsyncs as counted by the kernel.
// A [Witness] records the delays of the machine itself.
//
// The fsyncs are counted with perf_event_open at the tracepoints of the system calls
// fsync, fdatasync, sync_file_range, msync, sync and syncfs. This slows nothing down
// and needs no program, and no system can hide or invent a sync. It requires root and
// tracefs; without them [CountSyncs] returns an error for which [CannotCount] is true.
package measure
