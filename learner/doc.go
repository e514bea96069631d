// Package learner is the core of a learner: a pure state machine that determines which values
// are decided, delivers them strictly in instance order, and recovers what the network lost. It
// has no clock, file, socket or goroutine: the same events produce the same outputs.
//
// Create it with [New], pass each message to [Learner.Step], call [Learner.Tick] at the Deadline,
// and apply the decisions in Output.Decided. examples/minimal is a whole node.
//
// # How an instance becomes known
//
// A value is chosen when a majority of the acceptors has accepted it in one ballot (Lamport,
// "Paxos Made Simple" (2001), section 2.3). A learner learns this from
//
//   - Accepted messages from a majority of distinct members in one ballot (rules 3 and 4);
//     members.go determines the members for each instance (rule 13);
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
// # Repair
//
// A learner that knows of later instances and has delivered nothing for Config.AskDelay asks one
// peer for the missing ones, as many as the answer may occupy in the learner's socket buffer
// (Config.ReplyBytes). When the answer is complete, it immediately asks for the next batch.
// Otherwise it waits twice as long and asks the next peer. A peer that has the instance neither
// in memory ([Learner.Forgot]) nor in its log answers with Trimmed, and the next peer is asked.
// If no peer has the instance, a peer's checkpoint is needed ([Learner.Behind]).
//
// The size of a request follows what the link delivers (rtt.Path). Over datagrams, a repeated
// request has a Ping, which shows whether the answers are lost or queued (rtt.Timer).
//
// With [Config.Reliable], every Ask is answered, if only with an empty page. So the learner waits for a
// peer whose link reports arrive, until [Learner.Resend] or rtt.LastResort. While it hears the
// leader, it asks only for instances whose Accepts cannot be queued in that connection any more.
//
// # Why votes do not wait for their bindings
//
// An Accepted counts only if it comes from the store that its acceptor is bound to (rule 10).
// The first one from an acceptor binds it: the record is added to the log, and the vote counts
// immediately. If this process crashes before the binding is durable, it has lost a binding, not a vote.
// That matters only if the acceptor is wiped at the same time, and then the leader and the other
// acceptors still have their bindings: a candidate counts a promise only if its binding is durable, and
// ignores the promise of the new store. The learner's binding is an additional safeguard that is not
// worth a disk write before delivery (learners never wait for their own disk).
//
// A learner that was new when a wiped acceptor first contacted it has bound the wrong
// store. So it counts the votes from other stores in its statistics, but stops no
// acceptor. Marks and Decided messages supply what it misses by ignoring those votes.
//
// # Limits (rule 8)
//
// Undelivered instances are kept in a ring of at most Config.MaxAhead slots, with at most
// Config.MaxHeldBytes of values. What does not fit is dropped and requested later. The next
// instance always fits. Delivered values are kept to answer other processes; see
// Config.CacheBytes.
//
// # Files
//
// learner.go has the entry points, choose.go the counting, members.go the voters, slots.go the
// ring, repair.go and request.go the requests, serve.go the answers.
package learner
