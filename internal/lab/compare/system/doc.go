// Package system starts the systems of the comparison, each as three durable
// replicas in separate processes on loopback, and generates load for them.
//
// [All] lists them. [System.Start] returns a [Running] in its own directory. Its Run method
// generates a phase of load in the process of a replica or of a client, depending on the system.
//
// A [Condition] runs a command as if its processes were far apart and had slow disks.
//
// The command gets a network namespace of its own, in which every packet on the loopback
// is delayed: by netem if the kernel has it, and otherwise by this process, through a
// netfilter queue. A seccomp filter holds back each fsync and fdatasync. Both apply to
// all descendants of the command, and need no change in them. Delays require root.
package system
