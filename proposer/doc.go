// Package proposer is the protocol core of a proposer: leader election, phase 1,
// phase 2, and the admission of client commands. It is a pure state machine: calls
// pass it events and the time, and its output is gathered in a [protocol.Output].
//
// The terms are those of Lamport, "Paxos Made Simple" (2001). Van Renesse and Altinbuken,
// "Paxos Made Moderately Complex" (2015), call phase 1 a scout, phase 2 a commander, and the
// proposer a leader. Chand, Liu and Stoller, "Formal Verification of Multi-Paxos for
// Distributed Consensus" (2016), prove phase 1 for all instances at once, as it is used here.
//
// # Leader election
//
//	         timeout           majority grants           all pages of a majority
//	standby ---------> pre-vote ---------------> preparing ----------------> catching up
//	   ^                                                                          |
//	   |  a higher ballot; no answers from a majority;      applied >= trim point |
//	   +------------------------------------------------- leading <---------------+
//	      no more decisions; acceptors do not learn them
//
// standby.go, election.go: a follower without a message from a leader for a random time first asks
// the acceptors whether they miss one too (PreVote). That changes no state, so a proposer
// that alone is cut off does not depose a leader that others follow. If the transport
// uses connections, the end of the leader's connection shortens the wait. Only when a
// majority grants the pre-vote does the follower take a ballot. Its round is above all
// that it has seen or used, and recorded before the Prepare may leave (rule 3). Two
// candidates can refuse each other only for a while: the one with the lower ballot stands
// by when it receives the other's Prepare or a Nack. After each Nack or timeout it waits
// twice as long, up to four election timeouts.
//
// phase1.go: one Prepare covers all instances from 1 on, whatever is applied here. An
// acceptor answers in pages, from its trim point on. Each page must continue where the
// last one ended, and only acceptors that have delivered all pages count (rules 4 and 5).
// A majority without votes and trim points may consist of wiped stores. With Config.AwaitFounders,
// the candidate then waits a while for the other acceptors, whose bindings would show that (rule 10).
//
// recovery.go, votes.go: T is the highest trim point in the promises. The proposer proposes nothing
// until its list has reached T (rule 6). Each instance from T+1 to the last one with a vote,
// applied here or not, gets the value of the vote with the highest ballot in any promise. It
// gets a no-op only if no promise reported a vote, a later vote exists, and the instance is
// not applied here (rule 5). Client commands are proposed after these instances, and
// admitted once all of them are applied. Commands that arrive earlier are kept.
//
// phase2.go (leadership.go has its state): there is one Accept for each instance, with many in
// flight at once (window.go). It is repeated until the instance is settled.
// resend.go: over connections, that happens only after a loss, or as a last resort.
// slowest.go, waitForSlowest: an acceptor that is slower than the majority slows the leader for a while.
// leader.go: heartbeats, and the reasons to step down.
// patience.go: slow disks and links extend the timeouts of candidates and leaders.
//
// # Informing the acceptors
//
// A multicast acceptor does not receive the Accepted of the others, and a list server may miss them. An
// acceptor then learns what is decided from a leader's [protocol.CommitMark], or from
// another acceptor that has learned it. Only an acceptor that knows what is decided
// applies it, checkpoints it, deletes its votes, and can answer late learners.
// A leader must therefore inform the acceptors, whatever its predecessor has
// reported, and whatever it knows itself. The invariant of a leadership that continues is:
//
//	every instance is at or below the trim point of an acceptor, which has it
//	in its checkpoint; or within this leadership's mark; or open, which means
//	proposed in its ballot and repeated until a majority of distinct acceptors
//	has accepted it in this very ballot; or still to be proposed.
//
// It holds at the beginning, because phase 1 begins at instance 1 and everything above T is
// proposed again. An open instance is settled only by a majority's Accepted of this ballot, which
// the proposer counts itself, or by an acceptor's trim point. Applying the instance here only drives
// acknowledgements and admission: the Accepted of an older ballot may arrive late and be counted
// only by the learner of this process, which does not inform the acceptors. Applying it does not
// allow the leader to mark it either. A mark states that an instance is decided with *the value
// that this ballot gave it*, and its receivers do not check that. But a leader may have been
// deposed without knowing it, and learn from a decided list what a higher ballot chose.
//
// Acceptors may lose what they have learned, and all of them may do so in a power
// failure. If the only checkpoint of an instance below the mark is then lost with its
// disk, no process will ever inform the other acceptors. Each HeartbeatAck therefore
// reports how far the acceptor has applied. A leader that sees none of them advance,
// below the end of its mark, steps down, and phase 1 begins again at their trim points.
//
// # Reads
//
// A linearizable read (rule 12) must see every command that was acknowledged to any client
// before the read was sent. reads.go answers it with an instance R: a process that has applied
// everything up to R sees these commands. R is the highest instance that was proposed in this
// ballot, or recovered by its phase 1, when the Read arrived. The answer leaves when a majority
// has answered a Heartbeat that was sent after the Read arrived, and R is applied here.
//
// This suffices for the following reason. Let a value be chosen at instance n > R in
// ballot c before the Read arrived, and let b be the leader's ballot. Where R is applied,
// the voters up to R+Alpha are known (rule 13), and both the promises of b and the
// answers include a majority of every configuration up to there. For n up to R+Alpha:
//
//   - c > b is impossible. The majority that accepted in c shares an acceptor
//     with the one that answered. That acceptor had promised c when it
//     answered a Heartbeat of the lower ballot b, which it would have refused.
//   - c = b: this leader had proposed the value, so n <= R after all.
//   - c < b: phase 1 of b recovered the value, or found it below a trim point, so n <= R.
//
// If n > R+Alpha, its proposer had applied R+1, which was therefore also
// chosen before the Read arrived. As just shown, that is impossible.
//
// R must be applied because a slow leader may have proposed a change of the voters that it has
// not applied yet. Others may have continued without it, among voters that it does not know.
//
// The highest instance that the leader itself knows to be decided would not suffice. Every
// learner receives the Accepted, and another list server may have counted a majority, applied the
// command and answered its client before this one received them. A round that was in flight when
// the Read arrived would not suffice either: its Heartbeat may have been answered before a higher
// ballot was promised, and the command acknowledged since. Reads write nothing to any log.
//
// # Membership changes
//
// members.go: the voters are part of the applied state, and a change that
// is applied at instance i governs from i+Alpha on (rule 13). Therefore
//
//   - phase 1 needs a majority of every configuration that
//     governs an instance above the highest trim point;
//   - a value is proposed for an instance only if it is at most Alpha above what is applied
//     here, so that its voters are known, and if a majority of them has promised the ballot;
//   - the value counts as accepted when a majority of them has accepted it.
//
// When a change is applied, the leader continues in its ballot as far as its promises reach,
// and learns the new voters' stores from their first messages. As soon as it knows enough of
// them to get their promises, it runs phase 1 again. It fills the instances before the change
// takes effect with no-ops if there are no commands. When a majority of the new voters has
// reported that its durable checkpoints contain what the old voters decided, the leader
// proposes to settle the change, and the old configuration is forgotten. A list server that
// is being removed may lead until then, and hands over when it applies the settlement.
//
// # Leadership transfer
//
// transfer.go: a leader that stops, or must not lead, sends TransferLeadership. The
// acceptors then forget the leader, and the target becomes a candidate at once, without
// a pre-vote. Only liveness depends on it: the successor's phase 1 is like any other.
// It also does so when a proposer with a higher Config.Priority claims the leadership.
//
// # Full disks
//
// space.go: a leader proposes commands only while a majority of the acceptors has room. Otherwise it
// refuses them, and reports that in its Heartbeats. Acceptors with nearly full disks vote only then, on
// what is left: the instances in flight, recovered ones, trims, and changes of the members.
//
// # Admission and batching
//
// Package admission keeps a cursor for each session, created from the applied state in every
// leadership. Commands that are applied are acknowledged again, commands in flight are dropped,
// and commands that arrive early wait until the gap is filled. This makes repetitions rare. Only
// the list's rule (seq = last + 1) guarantees that a command is applied exactly once and in order.
//
// Admitted runs wait in one queue, without being copied, until the window has space. Then as many
// as fit are copied into one value. When nothing is in flight, a value is sent at once, so a
// single command never waits. When the acceptors are busy, the queue grows, and so do the values.
// A long round trip does not hold a value back for long (rtt.Pace).
// What is left after a full value is sent with it, if the window has space.
//
// # Bursts
//
// While a list server's own callers write one value after the other, only its
// proposer gets the votes, and its marks inform the followers; see burst.go.
//
// # Usage
//
// For each batch of events, call Step for every message (including Submit and
// Open), Applied for what the learner of the process found, and then Flush once.
// Call Tick at the Deadline. The proposer's messages must also reach the other cores of its
// own process: the learner needs the Accepts and Heartbeats, and an acceptor needs all of them.
// Nothing here is safe for concurrent use. examples/minimal is a whole node.
//
// Everything is bounded: open instances and bytes by the window,
// queued bytes by QueueBytes, cursors and openings by constants, and
// votes in phase 1 by what the acceptors keep between two checkpoints.
package proposer
