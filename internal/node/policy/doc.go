// Package policy connects a process to package health, which decides whether a member can do its part, and
// who should lead. The [Policy] gathers the observations, and carries out the verdicts:
//
//   - policy.go: the observations, hand-overs of a sick leader, and a learner's request for its vote;
//   - fitness.go: what the other parts ask about this process;
//   - transfer.go: hand-overs that an operator has requested;
//   - gauge_pings.go: how multicast proposers measure a limping leader.
package policy
