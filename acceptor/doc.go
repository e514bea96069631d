// Package acceptor is the core of an acceptor: a pure state machine that promises ballots, votes
// for values, and keeps its votes until its own checkpoint makes them redundant. It has no clock,
// file, socket or goroutine: the same events produce the same outputs.
//
// # Usage
//
// Create it with [New], and pass each message to [Acceptor.Step]. Call [Acceptor.Learned] after each applied instance,
// and [Acceptor.Trim] after each checkpoint. The package's example shows both phases, and examples/minimal is a whole node.
//
// # What the caller must ensure
//
//   - The output's records are durable before its held messages leave, even to the same process (rule 1).
//     storage.Store.CommitOutput does that.
//   - A restart passes all that was recorded to New (rule 2); see storage.Restored.Acceptor.
//     An acceptor whose store is lost must not vote under its old name (rule 10).
//   - Trim is called only for instances in this process's own durable checkpoint (rule 7).
//     An acceptor that is never trimmed stops voting.
//   - The buffer that a message was decoded from is never reused, and no two calls run at once.
//
// # Relation to the papers
//
// In Lamport, "Paxos Made Simple" (2001), section 2.2, phase 1b is [Acceptor.Step] with a Prepare,
// and phase 2b is Step with an Accept. Van Renesse and Altinbuken, "Paxos Made Moderately Complex"
// (2015), figure 4, do the same for many instances: one promised ballot for all of them, and for
// each instance the vote with the highest ballot (section 4.1: older ones are never needed).
//
// This package adds five things:
//
//   - Votes are deleted when this process's own durable checkpoint contains the list up to them
//     ([Acceptor.Trim], rule 7). A Promise carries this trim point. An Accept at or below it is
//     answered with Trimmed, not with a vote (rule 6).
//   - A Promise is sent in pages, because the votes may not fit one datagram. Between pages,
//     the acceptor remembers only which ones are in flight, and only in memory. Safety does not depend
//     on that: each page is built from the current votes, and names its range. Once a ballot
//     is promised, no lower one can change a vote, so pages sent at different times
//     belong to one promise. If the trim point advances in between, the later pages
//     report it, and the proposer must catch up (rule 6).
//   - A live leader is protected: PreVote is granted only if no leader or candidate was heard
//     for Config.LeaderTimeout, or if it has stepped down or its connection has ended.
//   - Stores have an identity (rule 10), and the acceptor votes only in a ballot whose owner has
//     reported which stores it knows; see identity.go.
//   - An acceptor that may have lost votes (Restored.Recovering) grants no PreVote and sends no
//     Promise until [Acceptor.Recovered] or [Acceptor.Regain] is called. It continues to vote (rule 14).
//
// # What waits for the disk
//
// Promise and Accepted are always held messages, even when they add no record: a repeated Prepare
// or Accept may arrive while the record of the first one is in flight to the disk, and its answer
// must wait for that record too (rule 1). All other messages commit the acceptor to nothing and are
// sent immediately. A Nack or PreVoteResponse may name a promise that is not durable yet. If a
// crash loses that promise, the only effect is that a proposer chose a higher round than necessary.
//
// Package [paxos/protocol] lists the safety rules that these comments cite by number.
package acceptor
