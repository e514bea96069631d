// Package condition runs a command as if its processes were far apart and had slow disks.
//
// The command gets a network namespace of its own, in which every packet on the loopback
// is delayed: by netem if the kernel has it, and otherwise by this process, through a
// netfilter queue. A seccomp filter holds back each fsync and fdatasync. Both apply to
// all descendants of the command, and need no change in them. Delays require root.
package condition
