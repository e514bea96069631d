// Package survey finds out which proposer of the multicast roles leads, which acceptors answer, and how
// far they are. It needs neither a leader nor a majority. Only run.go has a clock and a network.
//
// It sends only requests that the roles answer for each other, and none that causes a promise or a vote:
//
//   - Read: a leader answers after a majority has confirmed it (rule 12);
//   - the questions for the version and the condition: every acceptor answers, even with an empty list;
//   - Ask: the answer has the acceptor's last applied instance;
//   - PreVote: the only one of them that reaches acceptors whose ids are unknown;
//   - Fetch, and further Asks: the members are part of the list (replica.go);
//   - for a [Sizer], Fetch of the headers of chunks (sizes.go).
//
// The sender is a client. Without multicast, the leader would send a learner a
// copy of every value, and continue for half a minute after the survey.
package survey
