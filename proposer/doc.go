// Package proposer is the core of a proposer: leader election, phase 1, phase 2, and the admission of client
// commands. It is a pure state machine: calls pass it events and the time, and it adds records and messages to a
// [protocol.Output]. It has no clock, file, socket or goroutine, and is not safe for concurrent use.
//
// # Usage
//
// Create it with [New]. For each batch of events, call
//
//   - [Proposer.Step] for every message, including the clients' Open and Submit;
//   - [Proposer.Applied] for each instance that the process has applied;
//   - [Proposer.Tick] if the [Proposer.Deadline] has passed;
//   - and then [Proposer.Flush], once.
//
// The package's example wins an election and recovers earlier votes. examples/minimal is a whole node.
//
// # What the caller must ensure
//
//   - The output's records are durable before its held messages leave, and a restart passes the last round and the bindings
//     to New, so that no ballot is used twice (rule 3). storage.Store.CommitOutput and storage.Restored.Proposer do both.
//   - The proposer's messages also reach the other cores of its own process: the
//     learner needs the Accepts and Heartbeats, and an acceptor needs all of them.
//   - The buffer that a message was decoded from is never reused.
//   - If the voters can change, [Proposer.Configure] precedes the call of Applied for the instance that changed them (rule 13).
//
// # States
//
//	         timeout           majority grants           all pages of a majority
//	standby ---------> pre-vote ---------------> preparing ----------------> catching up
//	   ^                                                                          |
//	   |  a higher ballot; no answers from a majority;      applied >= trim point |
//	   +------------------------------------------------- leading <---------------+
//	      no more decisions; acceptors do not learn them
//
// A new leader first proposes again what its predecessors may have got chosen (rule 5). It admits commands, and answers
// linearizable reads (rule 12), once that is applied. Many instances are in flight at once, and each value packs the commands
// that have waited for it. [Proposer.TransferLeadership] hands over without an election timeout.
//
// Everything is bounded (rule 8): open instances and bytes by the window, queued bytes by Config.QueueBytes, cursors
// and openings by constants, and votes in phase 1 by what the acceptors keep between two checkpoints.
//
// # Relation to the papers
//
// The terms are those of Lamport, "Paxos Made Simple" (2001). Van Renesse and Altinbuken,
// "Paxos Made Moderately Complex" (2015), call phase 1 a scout, phase 2 a commander, and the
// proposer a leader. Chand, Liu and Stoller, "Formal Verification of Multi-Paxos for
// Distributed Consensus" (2016), prove phase 1 for all instances at once, as it is used here.
//
// Package [paxos/protocol] lists the safety rules that these comments cite by number.
package proposer
