// Command minimal is a durable Multi-Paxos node in 200 lines of code. It connects the packages acceptor,
// proposer, learner, storage and wal over UDP. Run it in three terminals, and type lines into any of them:
//
//	go build -o bin/minimal ./examples/minimal
//	bin/minimal -id 1
//	bin/minimal -id 2
//	bin/minimal -id 3
//
// All nodes print the same lines in the same order, as long as two of them run. A line that any node has
// printed survives kill -9 of all three. Each start prints the list from its beginning: its checkpoint at
// once, and the rest when a second node runs. To begin a new list, stop all
// nodes, and remove the folder minimal-data. If the ports 7101 to 7103
// are in use, give all three nodes the same other -port, such as 7200.
//
// 'paxos inspect wal minimal-data/node-1' shows the promises and votes in a node's log.
//
// Read main.go from the top: open restores the cores, and run has the steps of a turn. The
// comments cite the safety rules of package protocol by number.
//
// # What it lacks
//
// Package engine is built from the same five packages. Use it for a real program, because this node has
//
//   - no guards against wiped and copied stores, apart from the pins: it formats any empty folder, and
//     takes an older copy of its store for the present one. Either can lose printed lines. A node that the
//     pins show as wiped does not count, and stops with an error only when the two others run;
//   - no repair of a damaged store, and no reserve of disk space: the node exits;
//   - no group commit and no background work: each turn waits for its own sync, and for a checkpoint;
//   - no answer to the writer: a line that is not printed when its node dies may or may not be in the list;
//   - no changes of the members, no linearizable reads, no authentication, and no state machine but
//     the list, which grows in the database without a limit.
package main
