// Package bench measures a durable cluster of real
// processes on this host. It implements `paxos bench`.
//
//   - bench.go: the benchmark of the multicast roles. Each cell has a fresh
//     cluster, one number of commands in flight and one payload size;
//   - servers.go: the benchmark of list servers; catchup.go: how a new one catches up;
//   - clusters.go: the two kinds of cluster;
//   - load.go: the load that a proposer or client process generates, and its results;
//   - cost.go: the CPU time and the memory of a load, from the readings of sampler.go;
//   - machine.go: the limits of the machine: fdatasyncs, multicast datagrams;
//   - growth.go: whether the cost of a command grows, with growth_load.go for the load on
//     both kinds of cluster, and growth_text.go and growth_plot.go for the output;
//   - report.go: the reports as text.
//
// It shares its subpackages with the comparison (internal/lab/compare): load runs the phases, and chart draws.
//
// Three acceptors, a proposer and a learner run on loopback, with their stores
// on a real disk. The loop is closed: the number of commands in flight is
// constant. The learner's output is discarded, because writing it would compete
// for the disk. Payloads are random bytes, so that compression gains nothing.
package bench
