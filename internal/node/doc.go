// Package node is the runtime of one process. It connects
// the protocol cores, the list, the store and a transport.
//
// A process consists of
//
//   - the machine (package machine): the cores of this process and the list behind them. It has no
//     goroutine and no clock. Each call handles one event, and its output is gathered in a protocol.Output;
//   - the event loop, which is the same for every role. It receives datagrams, steps
//     the machine, sends its messages, and calls a list of components at fixed points of each turn;
//   - the role, which is one of these components: serverRole or datagramRole;
//   - other goroutines: one commits groups of records, a worker writes checkpoints, one sends
//     them to peers, one scrubs the store, and in a learner a feed passes on the list's entries.
//
// [Run] runs an acceptor, proposer or learner. [StartServer] runs a list server: all three in
// one machine, with a front end (package frontend) for commands and linearizable reads.
// The transport does not return a list server's own messages. The machine receives them
// directly or, if they wait for the disk, from its mailbox once they are durable
// (mailbox.go). A program that embeds the engine waits for a Proposal.
//
// If the transport is a transport.Sleeper, a list server sleeps while its cluster is idle:
// the transport supplies its clock, and stops it.
//
// [OpenProcess] is for simulators. It runs the same loop, disk, worker and catch-up
// server, but without their goroutines. The caller decides when each of them takes
// its next step, and supplies the clock and the random numbers (environment.go).
// This package, and those that it imports, must not depend on map order, or on a
// clock or random source of their own: the same seed must produce the same bytes.
//
// The loop blocks in the transport's Receive. To pass an event to it, other goroutines
// (the worker, a failure, a signal handler) store the event and then call Wake.
//
// # Files
//
//   - api.go, limits.go and options.go: the types that callers see; package meter has the status and the figures;
//   - core.go and open.go: the parts that every process has, and how they are put together;
//   - loop.go: one turn, and the interface of a component; run.go: the start and the end;
//   - the components: calls.go, reporter.go, feed.go, integrity.go, recorder.go, background.go (with
//     worker.go, move.go, pause.go and tidy.go), space.go, role_server.go, role_datagram.go (with contact.go) and once.go;
//   - server*.go, observer.go and process*.go: the ways to use the loop.
//
// Processes without a store have loops of their own: package submit has that of a
// client, and package survey the one that asks the multicast roles for their state.
//
// # Order of operations
//
// One turn of the loop takes all pending events and steps the machine. Then, in this order, it
//
//   - sends the messages that need not wait for the disk;
//   - passes the turn's records, with the messages that wait for them, to the
//     disk goroutine or, while that is busy, adds them to the next group;
//   - answers the calls whose commands are applied.
//
// The disk goroutine releases the messages of a group only when the store has reported its records as durable (rule 1).
// One fdatasync therefore covers every vote that arrived during the previous
// one. The loop itself never waits for the log.
//
// # A busy disk
//
// Readers, peers that catch up and the move give way to the log and to checkpoints (paxos/internal/base/rank).
//
// # Damage
//
// A read that meets a damaged chunk, image or checkpoint queues the part. The loop fetches a copy
// from a peer, and the worker writes it (package repair). A scrubber reads the store in the
// background to find such parts (upkeep.go). An acceptor whose log was damaged
// recovers before it sends promises again (rule 14). Messages from stores that
// contradict the bindings do not reach the list (rule 10). [Integrity] reports all this.
// A process ends if its store is an older copy (package gate), or its files are deleted (upkeep.go).
//
// # A bounded list
//
// Trims are commands (list.Front). The leader proposes the time for a limit of age, and the
// worker finds the trims that need the chunks (package sweep). A checkpoint lets the trimmed chunks go, and further
// steps of the worker give their space back (tidy.go).
//
// # Bounded memory
//
// When a few MiB of values have been decided since the last checkpoint, the machine freezes
// a view of its state, and the worker writes it to the database. Only then are the votes
// and decisions up to that state deleted, and the oldest part of the log dropped (rule 7).
package node
