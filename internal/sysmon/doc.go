// Package sysmon makes the monitor thread of the Go runtime wake up less often.
//
// The thread, sysmon, takes processors away from goroutines that are blocked in system calls. As long
// as it finds any, it looks again after 20 microseconds. A multicast role under load blocks all the
// time, in poll(2) and in its syncs, so sysmon wakes up thousands of times per second. Where roles share
// a few cores, that costs much of their speed; docs/performance.md has the figures.
//
// The runtime has no setting for this. But Linux may extend each sleep of a thread by the thread's
// timer slack; see PR_SET_TIMERSLACK(2const). Without privileges, a thread can only set its own, which
// new threads and programs inherit. sysmon starts before any code of a program runs, so [Relax] sets
// the slack and executes the program again. All other threads inherit it too; [RestoreThread] undoes that.
//
// Only speed depends on this package.
package sysmon
