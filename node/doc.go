// Package node is the runtime of one process. It connects
// the protocol cores, the list, the store and a transport.
//
// It has two halves.
//
//   - [Machine] is the deterministic half: the cores of this process and the list behind
//     them. Each call handles one event, and its output is gathered in a protocol.Output.
//     The machine has no goroutine and no clock, so a simulator can drive it.
//   - [Run] is the half with goroutines: the event loop, which receives datagrams,
//     steps the machine and sends its messages; a disk goroutine that commits groups
//     of records; a worker that writes checkpoints; a server that sends them to
//     peers; and, in a learner, a feed that passes on the list's entries.
//
// [StartServer] runs the same loop for a list server: acceptor, proposer and learner in
// one machine, with a front end (internal/frontend) for commands and linearizable reads.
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
// Each group uses only those before it:
//
//   - the types that callers see: api.go, figures.go, limits.go and options.go;
//   - machine*.go: the Machine;
//   - the parts of the loop, each in a file of its name, such as worker, mailbox and feed;
//   - loop*.go: the event loop, which open.go assembles and run.go starts and stops;
//   - server*.go, observer.go and process*.go: the ways to use the loop;
//   - client*.go: the loop of a client, which has no store.
//
// # Order of operations
//
// One turn of the loop takes all pending events and steps the machine. Then, in this order, it
//
//   - sends the messages that need not wait for the disk;
//   - answers the calls whose commands are applied;
//   - passes the turn's records, with the messages that wait for them, to the
//     disk goroutine or, while that is busy, adds them to the next group;
//   - releases the messages of a group only when the
//     store has reported its records as durable (rule 1).
//
// One fdatasync therefore covers every vote that arrived during the previous
// one. The loop itself waits only for a quick disk, and for a single record while nothing
// else is in flight, because that is faster than waking the disk goroutine. A list server
// does so for several records too, if it is a follower with at most two processors.
//
// # Damage
//
// A read that meets a damaged chunk, image or checkpoint queues the part. The loop fetches a copy
// from a peer, and the worker writes it (internal/repair). A scrubber reads the store in the
// background to find such parts (internal/scrub, upkeep.go). An acceptor whose log was damaged
// recovers before it sends promises again (machine_recovery.go, rule 14). Messages from stores that
// contradict the bindings do not reach the list (machine_trust.go, rule 10). [Integrity] reports all this.
//
// # A bounded list
//
// Trims are commands (list.Front). The leader proposes the time for a limit of age (machine_retention.go), and the
// worker finds the trims that need the chunks (internal/sweep). A checkpoint lets the trimmed chunks go, and further
// steps of the worker give their space back (loop_tidy.go).
//
// # Bounded memory
//
// When a few MiB of values have been decided since the last checkpoint, the machine freezes
// a view of its state, and the worker writes it to the database. Only then are the votes
// and decisions up to that state deleted, and the oldest part of the log dropped (rule 7).
package node
