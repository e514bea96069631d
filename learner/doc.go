// Package learner is the core of a learner: a pure state machine that determines which values
// are decided, delivers them strictly in instance order, and recovers what the network lost. It
// has no clock, file, socket or goroutine: the same events produce the same outputs.
//
// # Usage
//
// Create it with [New], pass each message to [Learner.Step], call [Learner.Tick] at the Deadline, and apply the
// decisions in Output.Decided. The package's example delivers decisions, and examples/minimal is a whole node.
//
// # What the caller must ensure
//
//   - The learner also gets the messages of the other cores of its own process.
//   - [Learner.Checkpointed] follows each durable checkpoint.
//   - If the learner is [Learner.Behind], only a peer's checkpoint helps. The caller fetches and
//     installs it, for example with a storage.Checkpointer, and then calls [Learner.Advance].
//   - If the voters can change, [Learner.Configure] and [Learner.Applied] report them (rule 13).
//   - The buffer that a message was decoded from is never reused, and no two calls run at once.
//
// # How an instance becomes known
//
// A value is chosen when a majority of the acceptors has accepted it in one ballot (Lamport,
// "Paxos Made Simple" (2001), section 2.3). A learner learns this from
//
//   - Accepted messages from a majority of distinct members in one ballot (rules 3 and 4);
//     the members may differ from one instance to the next (rule 13);
//   - a [protocol.CommitMark] of the leader: the value of this ballot is decided;
//   - a Decided message from a process that knows the decision.
//
// Accepted and CommitMark name a ballot, not a value. The value is in the Accept of that ballot, which
// every learner receives itself. So an instance can be known to be chosen before its value is
// known; a late Accept or a Decided message then completes it. Heartbeat.Decided and
// Decided.Applied only state that instances are decided, not their values: they raise the
// watermark and have no other effect. A received value is not decided just because its instance
// is below the watermark, even if this process's own acceptor voted for it.
//
// An instance is never decided with two different values (van Renesse and Altinbuken, "Paxos
// Made Moderately Complex" (2015), invariant C2). This is asserted for all undelivered and
// cached instances. If the assertion fails, the learner must not deliver anything more: it
// panics and names the instance.
//
// # Limits (rule 8)
//
// Undelivered instances are kept in a ring of at most Config.MaxAhead slots, with at most
// Config.MaxHeldBytes of values. What does not fit is dropped and requested later. The next
// instance always fits. Delivered values are kept to answer other processes; see
// Config.CacheBytes.
//
// Package [paxos/protocol] lists the safety rules that these comments cite by number.
package learner
