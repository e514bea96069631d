// Package sim is a deterministic simulator for clusters. It runs a cluster in one thread, injects
// every fault that the protocol must survive, and checks each step. A run depends only on its seed,
// and is the same, bit for bit, on every machine.
//
// The simulator runs the production code: package node's Process (event loop, group commit,
// background worker, catch-up server, front end), the protocol cores, the list, storage and the
// log. It simulates time, randomness, the network, disks (vfs.Mem and kv.Memory), and clients.
// Start with [Run].
//
// # Structure
//
//   - world.go: the event queue. Events are ordered by time, then by the order in which they were
//     scheduled: a datagram arrives, a process takes a turn, a disk or worker finishes, a client
//     acts, a fault begins or ends. Each fault, link and host has its own random source, so leaving
//     out one fault does not change the others, and failing runs can be minimised (minimise.go).
//   - run.go: the phases of a run: faults, recovery, a restart of all processes.
//   - features.go, plan.go: what is drawn from the seed: the combination of features, sizes, times, rates.
//   - host.go, life.go: a host with its clock and disk. Processes start and stop; the disk remains.
//     A turn starts shortly after an arrival, so that messages are batched, and a commit takes as
//     long as on a real disk.
//   - images.go: the state machine of a list server, run as engine nodes run theirs; its images
//     replace the front of the list. backup.go: periodic backups. testmachine.go, durable.go, batcher.go: kinds of
//     machines. notes.go: terms, time and metadata.
//   - network.go, streams.go: multicast datagrams, which are lost or delivered separately for each
//     receiver and can overflow its buffer; and connections between list servers, which are
//     ordered, and can stall, break and be re-established. bandwidth.go: narrow links.
//   - hosts.go: list servers that sleep while they are idle, and have a journal. neighbours.go:
//     further groups that share it. values.go: large values. trims.go: a bounded list. unhealthy.go: servers that hang or
//     have a wrong state.
//   - nemesis.go and break*.go: the faults. damage.go: what must follow when a store is damaged.
//     crashpoints.go: power failures in each durable step of a store. operator.go: membership changes, and help for servers that missed one.
//   - steady.go: runs that check the latency under a constant load, after a fault that
//     passes (hiccup.go) or stays (limp.go).
//   - stage*.go: a cluster that a caller directs, for people to watch; it also shows runs.
//   - record.go: the hash of a run, its counts, and its trace.
//
// # Limits of the faults
//
// Faults stay within what the protocol promises to survive: a majority of the voters always keeps
// its stores (mayLose), and the founders that start again with an empty disk are never a majority
// of the first members (mayFormatNew). The exception is breakmajority.go, where the survivors must
// wait and lose nothing. A process that stops with an error must have a fault that explains it
// (life.go), and a store that is swapped or missing must be refused.
//
// # Checks
//
// checker*.go checks every message, record and applied value, and the clients' histories; run.go
// compares the replicas at the end. A failed check ends the run with a [Failure], as does a panic
// of the code under test. The clients are in workload*.go and crowd.go.
package sim
