// Package compare runs the comparison. For each condition, a child process starts the systems,
// runs short phases of load on them in turn, and measures the processes before and after each phase.
//
// run.go has the parent, job.go the child, phase.go one phase, long.go a long run of one
// system, bulk.go and bulk_files.go the work on a whole list, logs.go that of
// write-ahead logs alone, and build.go the build of the programs.
// The result is [Raw]: every phase as measured. Package report computes medians from it.
package compare
