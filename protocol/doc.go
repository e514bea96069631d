// Package protocol defines the shared vocabulary: ballots, instances, values, quorums,
// every message sent over a network and every record written to a log, with the binary
// codec that both use.
//
// # Paxos in this vocabulary
//
// The replicated log is a sequence of [Instance]s. For each instance the acceptors choose
// one [Value]: a batch of client commands, or a no-op. A proposer works under a [Ballot]
// that no other proposer ever uses (rule 3). Phase 1 ([Prepare], [Promise]) runs once for
// all open instances, phase 2 ([Accept], [Accepted]) once for each. A value is chosen
// when a majority of the distinct members of a [Quorum] has accepted it in one ballot
// (rule 4).
//
// The terms are those of Lamport, "Paxos Made Simple" (2001), and of van Renesse and
// Altinbuken, "Paxos Made Moderately Complex" (2015). The latter calls an instance a
// slot, and a vote a pvalue.
//
// # Safety rules
//
// Paxos is safe if no two processes ever learn different values for one instance,
// and no acknowledged command is lost, whatever messages are lost, delayed or
// repeated and whichever processes crash and restart. Safety rests on the 14 rules
// below, which the code cites as "rule N". docs/internals/protocol.md lists where each one is
// enforced. "Simple" is Lamport's paper above, "Complex" that of van Renesse and
// Altinbuken.
//
// The central argument is invariant P2b of Simple, section 2.2: if value v was chosen
// for an instance in ballot b, every proposal for it in a higher ballot has value v.
// Proof by induction over the ballots above b. A majority accepted v in b. The proposer of
// the next higher ballot c has promises from a majority, so at least one acceptor belongs to
// both. It accepted in b before it promised c (rule 2), still knew it when it promised
// (rules 1, 7, 9, 10 and 14), and reported it (rule 5). The highest ballot reported for the
// instance is therefore b or one between b and c, whose value is v by induction, and that is
// the value that the proposer must use (rule 5).
//
//  1. Durable before sent. A Promise or an Accepted leaves its process, or reaches
//     another role in it, only after the state that it reports is durable. An
//     acceptor that forgets a promise or a vote in a crash breaks the argument.
//     (Simple, section 2.5.)
//  2. Promises only grow. An acceptor that has promised a ballot takes no part in a
//     lower one, and a vote in a ballot is a promise, too. (Simple, P1a; Complex,
//     invariant A1.)
//  3. A ballot is used once. It consists of round, proposer and the incarnation of
//     the process. The round is durable before the first Prepare, and a ballot has one
//     value for each instance. Otherwise "the value of the highest ballot" would be
//     ambiguous. (Simple, section 2.5; Complex, invariant A4.)
//  4. Quorums count distinct acceptors. A repeated message adds nothing, and a process
//     that is not a voter does not count. Only then do two majorities intersect.
//  5. A new leader adopts what may have been chosen. It waits until a majority has sent
//     complete promises. Above the highest trim point it proposes, for each instance,
//     the reported value with the highest ballot, and a no-op only if nothing was
//     reported for the instance and there is a vote for a later one. (Simple, P2c and
//     section 3; Complex, invariant C2.)
//  6. A trimmed instance is decided. A Promise carries the trim point up to which its
//     acceptor has deleted votes. A proposer whose list ends below the highest trim
//     point first catches up, because a deleted vote must not look like no vote. An
//     Accept for a trimmed instance is answered with Trimmed, not with a vote.
//  7. Votes are deleted only after a checkpoint. An acceptor deletes its vote for an
//     instance when its own durable checkpoint contains the list up to that instance, so
//     that the decision can always be recovered from the checkpoint. (Complex, on garbage
//     collection.) The checkpoint of a witness has no list, and is written only when
//     another voter has one that does.
//  8. Everything is bounded: messages, pages, windows, queues, sessions. A process that
//     is full drops messages or withholds votes, which is always safe, instead of
//     running out of memory.
//  9. A failed write is final. After a failed write or fsync it is unknown what is durable:
//     the kernel may mark pages clean although their data was lost. The store closes, and
//     the operation is never retried. A restart reads what the disk really has. Damage that
//     a read finds in decided data is not final: that data never changes, so any intact
//     copy can replace it.
//  10. An acceptor is its store. Each store has a random identity, and the other
//     processes record which one belongs to an acceptor. A deleted, copied or swapped
//     store has lost promises and votes, so it does not vote under the old name. An
//     empty folder is formatted only on request (--init). Wiped stores of a majority can
//     found a second cluster, whose instances have other values. So a process takes nothing
//     from a store or leader that contradicts its bindings, and a candidate whose majority
//     is empty first waits for the other acceptors, whose bindings may contradict it.
//     An older copy of a store has the right identity. So processes also remember how far each
//     store has come, and an acceptor checks its store against a peer's record before it elects
//     or follows that peer, or is elected by it.
//  11. Input is checked before use. Checksum, lengths and limits of everything read from a
//     disk or a network are verified before the data is used or memory is allocated.
//  12. Linearizable reads are confirmed. A leader answers a read after a majority has
//     acknowledged its ballot in a round begun after the read arrived, and after it has
//     applied everything that its phase 1 recovered. This does not depend on clocks. (The
//     ReadIndex of Ongaro, "Consensus: Bridging Theory and Practice" (2014),
//     section 6.4.)
//  13. Voter changes take effect with a delay. A change of the voters decided at instance
//     i governs the instances from i+Alpha on, and nothing is proposed further ahead than
//     that, so that all processes count the same voters for an instance. Phase 1 needs a
//     majority of each set of voters that governs an open instance. (Simple, section 3.)
//  14. A lost vote must not look like no vote. A member that may have lost a promise or vote
//     does not testify that it has none. An acceptor whose log was damaged promises a ballot
//     above a proven bound for all that it may have forgotten, which keeps rule 2, and sends no Promise. A leader
//     above that ballot is therefore elected by intact acceptors, and has adopted every value
//     that a lost vote helped to choose (rule 5). A linearizable read returns an instance up
//     to which these values are decided (rule 12). A checkpoint of that instance replaces the
//     lost votes (rule 7), and the acceptor sends promises again.
//
// # Message flow
//
//	client   -> proposers   Open, Submit
//	proposer -> clients     Opened, Acks, Expired, and a Heartbeat when it begins to lead, or about full disks
//	proposer -> acceptors   PreVote, Prepare, Accept, Heartbeat, TransferLeadership, StoreMismatch
//	acceptor -> proposers   PreVoteResponse, Promise, Nack, HeartbeatAck
//	acceptor -> learners    Accepted, Trimmed
//	any      -> proposers   Read, Reconfigure, Retain
//	proposer -> any         ReadAt
//	proposer -> proposers   LinkReport, TransferLeadership
//	server   -> leader      ClaimLeadership
//	server   -> servers     Checksum, Compare, Compared, LinkReport, Founding, and HeartbeatAck with a witness
//	acceptor -> any         ProgressReport
//	any      -> acceptor    ProgressSeen
//	acceptor -> acceptors   Sightings, through a proposer
//	any      -> any         Ask, Decided, Trimmed, Fetch, Piece, Ping
//
// Learners and standby proposers also listen to the acceptors' group, where they receive
// the values in the Accept messages.
//
// # Control messages
//
// Fifteen further messages have no type of their own. Each travels as another message, with a field that marks it:
//
//	message            travels as                       purpose
//	VersionQuestion    Fetch of chunk 2^60+1            asks which version a process runs
//	VersionAnswer      Piece of that chunk              answers it
//	ConditionQuestion  Fetch of chunk 2^60+3            asks for a member's health
//	ConditionAnswer    Piece of that chunk              answers it
//	Probe              Fetch of chunk 2^60              asks whether a voter could help to elect a leader
//	ProbeAnswer        Piece of that chunk              answers it
//	WitnessProbe       PreVote of round 1               asks a witness the same
//	WitnessAnswer      PreVoteResponse of round 1       answers it
//	RollCall           PreVote of the last round        makes every acceptor show that it exists
//	Bindings           Promise from the last instance   refuses a Prepare whose bindings differ (rule 10)
//	CheckpointRequest  Fetch of a certain head          asks for a checkpoint that includes an instance
//	Floor              Piece of chunk 2^60+2            reports which chunks are trimmed
//	SickLeader         Piece of chunk 2^60+4            explains an unplanned hand-over
//	VoteToLeader       Fetch of chunk 2^60+5            asks that only the leader gets the next vote
//	EnableNotes        Retain of an empty first policy  permits the engine's notes in the list
//
// Only package internal/core/control encodes and decodes them. A program
// that connects the cores itself passes them on like any other message.
//
// # Membership
//
// The voters are part of the replicated state: a [Change] is a command in the log. A
// [Membership] determines who votes on which instance (rule 13), and counts the votes.
//
// # Outputs of a core
//
// A core responds to each event by adding to an [Output]. Messages in Output.Now may be
// sent immediately. Messages that must wait for the disk are passed to [Output.Persist]
// with their records. The code that syncs the log takes them out with [Held.Release], when these
// records and all earlier ones are durable (rule 1): the group commit of package node,
// or storage.Store.CommitOutput.
//
// # Limits
//
// Decoders check every length against the available bytes before they allocate memory.
// The limits are in limits.go, the byte layouts in frame.go and message_codec.go.
package protocol
