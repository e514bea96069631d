// Package founding chooses and compares the id that tells two clusters of one name apart.
//
// Invariant: two list servers have the same protocol.FoundingID only if one's list is a prefix of the other's.
//
// The id is not a command in the list. The voters
// choose it in one Paxos instance of its own, which borrows the ballot of the leader and the promises of its
// election. There is one message, which reports the sender's vote:
//
//  1. When a majority has reported under its promise, the leader votes: for the id with the highest ballot,
//     or for a new one. A follower that sees the leader's vote casts the same.
//  2. When a majority has reported that vote, the id is decided.
//
// A vote or a decision is taken only from a server that follows the same ballot. Ballots are random,
// and the bindings determine which leader a server follows (package gate), so that server has the same list.
package founding
