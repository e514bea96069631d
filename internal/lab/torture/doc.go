// Package torture runs real clusters under load and faults, and checks the histories that
// their clients record. It implements `paxos torture`; docs/internals/torture.md is the manual.
//
// The files:
//
//   - run.go: one run, from the first start to the verdict; options.go: its options;
//   - result.go: the checks, the verdict and the files of the run's folder;
//   - fleet.go: the members of the cluster and their processes;
//   - supervisor.go: restarts members and tells exits caused by nemeses from unexpected ones;
//   - schedule.go: when each nemesis starts and stops, and the record of it;
//   - nemesis.go: the nemeses; partition.go: network partitions; disks.go: disks
//     that can be filled; loop.go: their loop devices; power.go: power cuts;
//   - damage.go: the nemesis that damages a store and watches its repair; blocks.go: where and how
//     it does so; wipe.go: the nemesis that wipes a majority; trim.go: the nemesis that trims the list;
//   - operator.go: the rounds and rules of the nemesis operator. The files operator_*.go have its machines, its ways to run
//     commands, what it observes, how it settles a round, and its incidents and tasks; kvnode is its engine program;
//   - workload.go: clusters and their clients; workload_servers.go and workload_answers.go for list servers, workload_roles.go
//     for the multicast roles, workload_keys.go for a key-value store; padding.go: the form of a list's values.
//
// Package internal/lab/history records the clients' operations, package judge checks the
// history, and package report draws it. All tests record their histories with package history. Package
// internal/lab/fault names the faults, so `paxos sim --faults` and `paxos torture --nemesis` accept
// each other's names for the faults that both have.
//
// [Lifecycle] runs the same operator in simulated time, with a plan that may lose any number of stores (lifecycle*.go).
// A test of cmd/paxos supplies the commands.
//
// # Cleanup
//
// A run stops its processes and removes its network and disks before it returns. If the
// run itself is killed, the kernel cleans up: every child gets a signal when its parent
// dies, and namespaces and mounts exist only as long as the children that hold them.
// A loop device and its image go with their last mount and descriptor.
package torture
